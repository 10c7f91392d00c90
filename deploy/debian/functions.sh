# The build inserts these functions into each maintainer script.

has_systemd() {
  [ -d /run/systemd/system ]
}

# Removes the copies in /usr/lib/drover/builds, except for the current one and those whose Node is still running.
remove_unused_builds() {
  for build in /usr/lib/drover/builds/*; do
    [ "$build" != "$(readlink -f /usr/lib/drover/current)" ] || continue
    # Processes may end during the search, which makes find complain.
    [ -n "$(find /proc/[0-9]*/exe -lname "$build/*" 2>/dev/null)" ] || rm -rf "$build"
  done
}
