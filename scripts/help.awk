# Lists a Makefile's targets that have a `##` comment. The variable `groups` names those that come first, as in
# "Title: a b;Other: c".
BEGIN { FS = ":.*## " }
/^[a-z0-9 -]+:.*## / { about[$1] = $2 }
END {
    row = "  %-19s %s\n"
    for (g = 1; g <= split(groups, group, ";"); g++) {
        split(group[g], part, ": ")
        print part[1]
        for (n = 1; n <= split(part[2], names, " "); n++) {
            printf row, names[n], about[names[n]]
            delete about[names[n]]
        }
    }
    print "\nOther targets"
    fflush()
    for (name in about) printf row, name, about[name] | "sort"
}
