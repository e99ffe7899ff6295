# Converts the sample holdfast.toml into its man page, so that each option is described only once.
BEGIN {
  print ".TH HOLDFAST.TOML 5 \"\" \"Holdfast\" \"File formats\"\n.nh\n.ad l"
  print ".SH NAME\nholdfast.toml \\- configuration of one Holdfast node\n.SH DESCRIPTION"
}
/^#/ { sub(/^# */, ""); comment = comment "\\&" $0 "\n"; next }
/^\[/ { print ".SS " $0 }
/^[a-z]/ { print ".TP\n\\fB" $0 "\\fR" }
{ printf "%s", comment; comment = "" }
END { print ".SH SEE ALSO\n.BR holdfast (8),\n.BR holdfastd (8)" }
