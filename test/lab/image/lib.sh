# Shared by the scripts that build the lab's images. Everything is cached by the content of what it
# is made from, so that a second call costs nothing and two calls at once build it only once.
set -euo pipefail
image=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
project=$(cd "$image/../../.." && pwd)
cache=${KEELSON_LAB_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/keelson-lab}

say() { echo "lab: $*" >&2; }

# key TEXT-OR-FILE...: a short hash of the texts, and of the content of those that are files.
key() {
  local one
  for one in "$@"; do
    if [ -f "$one" ]; then sha256sum <"$one"; else echo "$one"; fi
  done | sha256sum | cut -c1-16
}

# discard DIRECTORY: removes what an interrupted build left, which may have /proc mounted in it.
discard() {
  [ -e "$1" ] || return 0
  findmnt --list --noheadings --output TARGET |
    awk -v below="$(realpath "$1")/" 'index($0, below) == 1' | sort -r | xargs -r -d '\n' umount
  rm -rf --one-file-system "$1"
}

# cached NAME COMMAND...: prints the directory $cache/NAME. If it is missing, COMMAND fills an
# empty directory, whose path it gets as last argument, and only a complete one gets the name.
cached() {
  local name=$1 target=$cache/$1 began=$SECONDS
  shift
  mkdir -p "$cache"
  (
    flock 9
    [ -d "$target" ] && exit
    say "building $name"
    discard "$target.part" && mkdir "$target.part" || exit 1
    "$@" "$target.part" >"$target.log" 2>&1 9>&- || {
      tail -n 30 "$target.log" >&2
      say "$name failed; the whole log is $target.log"
      exit 1
    }
    mv "$target.part" "$target"
    say "built $name in $((SECONDS - began)) s"
  ) 9>>"$target.lock" || return 1
  touch "$target"
  echo "$target"
}

# debian_sources COMPONENT...: lines for sources.list with the mirrors this machine uses itself.
debian_sources() {
  local key=/usr/share/keyrings/debian-archive-keyring.gpg uri release
  apt-get indextargets --format '$(ORIGIN) $(REPO_URI) $(RELEASE)' 'Created-By: Packages' |
    sed -n 's/^Debian //p' | sort -u | while read -r uri release; do
      echo "deb [signed-by=$key] $uri $release $*"
    done
}
