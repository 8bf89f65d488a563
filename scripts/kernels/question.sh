#!/usr/bin/env bash
# In the guest: asks one of the README's questions at a size that emulated CPUs can manage, and fails
# unless the answer is whole. Only rows of --cold-reads dontcache may be missing, with their reason,
# and the largest hot lag, which needs a log beyond the memory.
#
# Usage: question.sh NAME
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

ask() { # EXPECTED WORD...
  ringlog-bench "${@:2}" --dir "$dir" | tee "$dir.answer"
  local answer
  answer=$(tr -s '\n ' ' ' <"$dir.answer" | sed 's/cold, dontcache [ -]*not measured//' |
    sed 's/The largest hot lag was not measured: that needs//' |
    sed "s/'cold, dontcache', 'live, dontcache[^']*' were not measured: the server's --cold-reads//")
  [[ $answer != *"not measured"* && $answer != *"not be measured"* && $answer =~ $1 ]] ||
    { echo "the answer is not whole: it should match /$1/, and lack no row"; return 1; }
}

kafka() {
  ringlog serve --data-dir "$dir/d" --listen 127.0.0.1:0 --kafka 127.0.0.1:0 --shards 1 >"$dir/said" &
  trap 'kill $!; wait; rm -rf "$dir"' EXIT
  until grep -q '^kafka on' "$dir/said"; do kill -0 $! && sleep 0.2; done
  ask 'records/s' produce --kafka "$(sed -n 's/^kafka on //p' "$dir/said")" "$@"
}

case $1 in
quick) ask 'cached reads [0-9KMx ,.]+ MB/s .* cold reads [0-9KMx ,.]+ MB/s' quick --budget 20s --seconds-per-row 0.1 --max-write 2GiB ;;
flush) ask 'group' flush --rate 200 --p99 2s --max-loss none --partitions 20 --budget 20s ;;
hotcold) ask ' hot [0-9].* cold [0-9]' hotcold --log 16MiB --rounds 1 --rate 1000 --batch 10 --connections 1 ;;
tailing) ask '[Ss]ustained' run tailing --rate 200 --duration 12s ;;
soak) ask '[Ss]ustained' soak --batch 250 --duration 15s --space 1GiB ;;
amplification-is-the-servers) ask 'amplification was 1\.' soak --shards 1 --connections 2 --batch 100 --duration 5s --space 1GiB --flags='--flush os' ;;
tls) ask 'TLS' run tls --rounds 1 --seconds 0.25 --max-write 512MiB ;;
transactions) ask 'transaction' run transactions --rounds 1 ;;
compare) ask 'old .* new' compare old=/run/bin/ringlog new=/run/bin/ringlog --rounds 1 --rate 1000 --batch 20 ;;
kafka) kafka --partitions 20 --key 16 --batch 500 --seconds 2 ;;
esac
