#!/usr/bin/python3
"""A plug-in knows nothing of the table of properties, since it may be built outside of this tree. Where one of ours gives a default or a limit
as a plain number, that is the one of the table."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROW = re.compile(r"(?m)^\| `(\w+)` \| number \| (\w+)[^|]*\| (\d+) – (\d+)")
READ = re.compile(r'context\.(?:number|milliseconds)\(\s*"(\w+)",([^,]+),([^,]+),([^,)]+)')


def main() -> int:
    wrong, compared = [], 0
    for section in (ROOT / "docs/reference/properties.md").read_text().split("## Resources of type ")[1:]:
        table = {name: values for name, *values in ROW.findall(section)}
        for source in sorted((ROOT / "daemon/resources" / section.split()[0]).glob("*.cc")):
            for name, *values in READ.findall(source.read_text()):
                if name not in table:
                    wrong.append(f"{source.relative_to(ROOT)}: {name} is no number with a range in rows.inc")
                for what, value, wanted in zip(("default", "minimum", "maximum"), values, table.get(name, ())):
                    value = value.strip().replace("'", "")
                    compared += value.isdigit()
                    if value.isdigit() and wanted.isdigit() and value != wanted:
                        wrong.append(f"{source.relative_to(ROOT)}: the {what} of {name} is {value}, and {wanted} in rows.inc")
    print("\n".join(wrong) or f"{compared} defaults and limits of plug-ins are those of the table")
    return 1 if wrong or not compared else 0


if __name__ == "__main__":
    sys.exit(main())
