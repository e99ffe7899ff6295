"""The seven general rules. README.md in the parent directory states them."""
from rules.available import Available
from rules.nothing_left import NothingLeft
from rules.nothing_lost import NothingLost
from rules.reversible import Reversible
from rules.truthful import Truthful
from rules.undisturbed import Undisturbed
from rules.unsurprising import Unsurprising

RULES = (Reversible, NothingLost, Truthful, Undisturbed, Unsurprising, Available, NothingLeft)
