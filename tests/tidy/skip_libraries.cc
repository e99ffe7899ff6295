// A clang-tidy plug-in that keeps the checks out of system headers. clang-tidy spends most of its time
// there, and then discards the findings.
#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Frontend/CompilerInstance.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

#include <memory>
#include <string>
#include <vector>

namespace {

bool is_in_library(const clang::Decl& declaration) {
  return declaration.getASTContext().getSourceManager().isInSystemHeader(declaration.getLocation());
}

class Consumer : public clang::ASTConsumer {
 public:
  // Templates keep their bodies, because they can instantiate our templates and generic lambdas.
  bool shouldSkipFunctionBody(clang::Decl* function) override {
    return is_in_library(*function) && !function->isTemplated();
  }

  void HandleTranslationUnit(clang::ASTContext& context) override {
    std::vector<clang::Decl*> ours;
    for (clang::Decl* declaration : context.getTranslationUnitDecl()->decls())
      if (!is_in_library(*declaration)) ours.push_back(declaration);
    context.setTraversalScope(ours);
  }
};

class Action : public clang::PluginASTAction {
 public:
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance& compiler,
                                                        llvm::StringRef) override {
    compiler.getFrontendOpts().SkipFunctionBodies = true;
    return std::make_unique<Consumer>();
  }
  bool ParseArgs(const clang::CompilerInstance&, const std::vector<std::string>&) override { return true; }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<Action> registration("skip-libraries", "Skip system headers");

}  // namespace
