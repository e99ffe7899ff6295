// Empty: Targets.cmake needs a source file for each set of precompiled headers.
