#!/bin/sh
# Prints the commit of HEAD, or nothing if it is unknown. The Dockerfile has only HEAD and the
# branches of .git, which is too little for git itself.
#
#   scripts/head-commit.sh GIT-FOLDER
[ -f "$1/HEAD" ] || exit 0
read -r commit branch <"$1/HEAD"
if [ "$commit" != ref: ]; then
  echo "$commit"
elif [ -f "$1/$branch" ]; then
  read -r commit <"$1/$branch" && echo "$commit"
elif [ -f "$1/packed-refs" ]; then
  while read -r commit name; do
    if [ "$name" = "$branch" ]; then echo "$commit"; fi
  done <"$1/packed-refs"
fi
