#!/bin/sh
# Runs the transcript in test/clients/README.md with grpcurl. The script uses server reflection, so it needs no
# .proto files.
#
#   peerster network serve                                        # in one terminal
#   ADDRESS=127.0.0.1:10100 ENGINE=processes sh transcript.sh     # in another terminal
#
# Environment variables:
#   GRPCURL       Path of grpcurl (default: grpcurl on the PATH).
#   ADDRESS       Address of a `peerster network serve` server that has no networks (default: 127.0.0.1:10100).
#   ENGINE        emulated, local or processes (default: emulated).
#   PEERSTER_TLS  Directory with ca.pem, client.pem and client-key.pem, if the server requires TLS.
#
# Exit status: 0 if all steps pass, 1 if a step fails.
set -u
GRPCURL=${GRPCURL:-grpcurl}
ADDRESS=${ADDRESS:-127.0.0.1:10100}
ENGINE=NETWORK_ENGINE_$(echo "${ENGINE:-emulated}" | tr '[:lower:]' '[:upper:]')
METAHASH=1804cd34f9d6cc735b70b634786f9d5a42243d0da1ecd5f1e681d718a370899e
DIR=$(mktemp -d)
WATCHES=
trap 'for watch in $WATCHES; do kill "$watch"; done 2>/dev/null; rm -rf "$DIR"' EXIT
trap 'exit 1' INT TERM

# grpc ARGUMENT…: runs grpcurl, over TLS if PEERSTER_TLS is set. Call this function only in a subshell, because it uses
# exec so that $! is the process ID of grpcurl.
grpc() {
  [ -n "${PEERSTER_TLS:-}" ] || exec "$GRPCURL" -plaintext "$@"
  exec "$GRPCURL" -cacert "$PEERSTER_TLS/ca.pem" -cert "$PEERSTER_TLS/client.pem" -key "$PEERSTER_TLS/client-key.pem" -servername peerster "$@"
}

# network METHOD [REQUEST] and node NAME METHOD [REQUEST]: call an RPC and print the response on one line.
network() { grpc -d "${2:-}" "$ADDRESS" "peerster.v1alpha.NetworkService/$1" 2>&1 | one_line; }
node() { grpc -H "peerster-node: $1" -d "${3:-}" "$ADDRESS" "peerster.v1.NodeService/$2" 2>&1 | one_line; }
one_line() { sed -e 's/^ *//' -e 's/": /":/' | tr -d '\n'; }

# assert_matches STEP RESPONSE PATTERN…: exits unless the response matches every basic regular expression.
assert_matches() {
  step=$1 response=$2
  shift 2
  for pattern; do
    printf '%s' "$response" | grep -q -- "$pattern" && continue
    echo "step $step: expected $pattern in $response" >&2
    exit 1
  done
}

# assert_equal STEP ACTUAL EXPECTED: exits unless the values are equal.
assert_equal() { [ "$2" = "$3" ] || { echo "step $1: got $2, expected $3" >&2; exit 1; }; }

# field NAME RESPONSE: prints the last value of a string field.
field() { printf '%s' "$2" | sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }

# count PATTERN RESPONSE: prints the number of matches.
count() { printf '%s' "$2" | grep -o -- "$1" | wc -l | tr -d ' '; }

# watch FILE NODE [REQUEST]: writes a node's WatchRumors stream to FILE in the background. Returns when the
# subscription is established.
watch() {
  grpc -H "peerster-node: $2" -d "${3:-}" "$ADDRESS" peerster.v1.NodeService/WatchRumors >"$DIR/$1" 2>&1 &
  WATCHES="$WATCHES $!"
  await_output "$1" '"subscribed"'
}

# await_output FILE PATTERN: waits up to 30 seconds for the pattern to appear in a watch's output.
await_output() {
  tries=0
  until grep -q -- "$2" "$DIR/$1" 2>/dev/null; do
    tries=$((tries + 1))
    [ $tries -lt 300 ] || { echo "timed out waiting for $2 in the watch output: $(cat "$DIR/$1")" >&2; exit 1; }
    sleep 0.1
  done
}

step_1_create() {
  network CreateNetwork '{"engine": "'"$ENGINE"'", "seed": 7, "topology": {"name": "line", "nodes": 5}, "maxOutputLines": 2000,
    "settings": {"antiEntropy": 1000, "searchTimeout": 3000}}' >/dev/null
  response=$(network GetNetwork)
  for name in n1 n2 n3 n4 n5; do assert_matches 1 "$response" "\"name\":\"$name\",\"state\":\"NODE_STATE_UP\""; done
  assert_matches 1 "$response" '"links":\[{"a":"n1","b":"n2"},{"a":"n2","b":"n3"},{"a":"n3","b":"n4"},{"a":"n4","b":"n5"}\]'
}

step_2_add_a_peer() {
  address=$(field gossipAddress "$(node n5 GetNode)")
  assert_matches 2 "$(node n3 AddPeer '{"address": "'"$address"'"}')" "\"address\":\"$address\",\"configured\":true"
  response=$(node n3 ListPeers)
  assert_matches 2 "$response" "\"address\":\"$address\""
  assert_equal 2 "$(count '"address"' "$response")" 3
}

steps_3_and_4_send_watch_resume() {
  watch first n5
  sent=$(node n1 SendMessage '{"text": "hello"}')
  n1_epoch=$(field epoch "$sent")
  assert_matches 3 "$sent" '"origin":"n1","id":1,'
  node n5 AwaitRumors '{"versionVector": [{"origin": "n1", "epoch": "'"$n1_epoch"'", "lastId": 1}]}' >/dev/null
  await_output first '"text": "hello"'
  kill $!
  # Resume from the last token that the watch received.
  token=$(field resumeToken "$(one_line <"$DIR/first")")
  assert_matches 4 "$(node n1 SendMessage '{"text": "while cut"}')" '"id":2,'
  node n5 AwaitRumors '{"versionVector": [{"origin": "n1", "epoch": "'"$n1_epoch"'", "lastId": 2}]}' >/dev/null
  watch second n5 '{"resumeToken": "'"$token"'"}'
  await_output second '"text": "while cut"'
  assert_equal 4 "$(grep -c '"text"' "$DIR/second")" 1
}

steps_5_and_6_await() {
  assert_matches 5 "$(node n5 SendMessage '{"text": "hello back"}')" '"id":1,'
  converged 5 2 1
  assert_equal 5 "$(vector "$(node n1 GetVersionVector)")" 'n1 2 n5 1'
  assert_matches 6 "$(node n1 AwaitRumors '{"versionVector": [{"origin": "n9", "lastId": 1}], "timeout": "0.1s"}')" \
    'Code: DeadlineExceeded' '"reason":"TIMED_OUT"' '"missingOriginCount":"1"'
}

# converged STEP N1 N5: waits for convergence and checks the last IDs of origins n1 and n5.
converged() { assert_equal "$1" "$(vector "$(network AwaitConverged '{"timeout": "60s"}')")" "n1 $2 n5 $3"; }

# vector RESPONSE: prints the version vector entries, sorted by origin.
vector() { printf '%s' "$1" | grep -o '"origin":"[^"]*","lastId":[0-9]*' | sed 's/"origin":"\(.*\)","lastId":/\1 /' | sort | tr '\n' ' ' | sed 's/ $//'; }

steps_7_to_9_private_message() {
  peer=$(field address "$(node n1 ListPeers)")
  response=$(node n1 ListRoutes)
  assert_matches 7 "$response" "\"destination\":\"n5\",\"nextHop\":\"$peer\""
  assert_equal 7 "$(count '"destination"' "$response")" 1
  watch private n5 '{"filter": {"kind": "MESSAGE_KIND_PRIVATE"}}'
  assert_equal 8 "$(count '"id"' "$(node n1 SendMessage '{"text": "for you alone", "destination": "n5"}')")" 0
  network Advance '{"duration": "0.1s"}' >/dev/null
  await_output private '"text": "for you alone"'
  assert_equal 8 "$(count '"text":"for you alone"' "$(node n5 ListMessages '{"filter": {"conversation": "n1"}}')")" 1
  assert_equal 8 "$(count '"text"' "$(node n3 ListMessages '{"filter": {"kind": "MESSAGE_KIND_PRIVATE"}}')")" 0
  assert_matches 9 "$(node n1 SendMessage '{"text": "undeliverable", "destination": "n9"}')" 'Code: NotFound' '"reason":"NO_ROUTE"'
}

step_10_share() {
  # The byte at offset i is i mod 251, so the file repeats a 251-byte pattern.
  bytes=$(awk 'BEGIN { for (i = 0; i < 251; i++) printf "\\%03o", i }')
  round=0
  while [ $round -lt 80 ]; do
    printf "$bytes"
    round=$((round + 1))
  done | head -c 20000 >"$DIR/notes.txt"
  response=$({ echo '{"name": "notes.txt"}'; echo '{"data": "'"$(base64 <"$DIR/notes.txt" | tr -d '\n')"'"}'; } |
    grpc -H 'peerster-node: n5' -d @ "$ADDRESS" peerster.v1.NodeService/ShareFile 2>&1 | one_line)
  file='"name":"notes.txt","metahash":"'$METAHASH'","sizeBytes":"20000","chunkCount":"3","storedChunkCount":"3"'
  assert_matches 10 "$response" "$file"
  assert_matches 10 "$(node n5 ListFiles)" "\"files\":\[{$file}\]"
}

step_11_search() {
  response=$(node n1 SearchFiles '{"keywords": ["notes"], "budget": 16}')
  assert_matches 11 "$response" "\"fileName\":\"notes.txt\",\"metahash\":\"$METAHASH\",\"node\":\"n5\",\"chunks\":\[1,2,3\],\"chunkCount\":\"3\"" \
    '"ended":{"reason":"SEARCH_END_REASON_EXHAUSTED","fullMatchCount":1}'
  assert_equal 11 "$(count '"found"' "$response")" 1
}

step_12_download() {
  assert_matches 12 "$(node n1 DownloadFile '{"metahash": "'$METAHASH'", "name": "copy.txt"}')" \
    '^{"started"' '"file":{"name":"copy.txt",.*"sizeBytes":"20000","chunkCount":"3","storedChunkCount":"3"}'
  node n1 ReadFile '{"metahash": "'$METAHASH'"}' | grep -o '"data":"[^"]*"' | cut -d '"' -f 4 |
    while read -r piece; do echo "$piece" | base64 -d; done | cmp - "$DIR/notes.txt" || exit 1
  response=$(node n1 ListFiles)
  assert_matches 12 "$response" '"name":"copy.txt"'
  assert_equal 12 "$(count '"metahash"' "$response")" 1
}

steps_13_and_14_partition() {
  network AddFaults '{"faults": [{"id": "cut", "linkFailure": {}, "selection": {"groups": [{"names": ["n1..n2"]}, {"all": true}]}}]}' >/dev/null
  response=$(network ListFaults)
  assert_matches 13 "$response" '"id":"cut"'
  assert_equal 13 "$(count '"id"' "$response")" 1
  assert_matches 14 "$(node n1 SendMessage '{"text": "left"}')" '"id":3,'
  sent=$(node n5 SendMessage '{"text": "right"}')
  n5_epoch=$(field epoch "$sent")
  assert_matches 14 "$sent" '"id":2,'
  run_until_delivered '["n1..n2"]' '{"origin": "n1", "epoch": "'"$n1_epoch"'", "lastId": 3}'
  run_until_delivered '["n3..n5"]' '{"origin": "n5", "epoch": "'"$n5_epoch"'", "lastId": 2}'
  network Advance '{"duration": "0.5s"}' >/dev/null
  assert_equal 14 "$(vector "$(node n3 GetVersionVector)")" 'n1 2 n5 2'
}

run_until_delivered() {
  assert_matches 14 "$(network RunUntil '{"delivered": {"nodes": {"names": '"$1"'}, "versionVector": ['"$2"']}, "timeout": "60s"}')" '"conditionMet":true'
}

steps_15_and_16_explain() {
  response=$(network Explain '{"rumor": {"origin": "n1", "id": 3, "node": "n5"}}')
  assert_matches 15 "$response" '"node":"n5","origin":"n1","firstId":3,"lastId":3,"replicas":\["n[12]","n[12]"\]' '"kind":"OBSTACLE_KIND_LINK_FAILURE"' '"faultId":"cut"'
  assert_equal 15 "$(count '"converged"' "$response") $(count '"replicas"' "$response")" '0 1'
  response=$(network Explain)
  assert_matches 16 "$response" '"missingRangeCount":"5"'
  assert_equal 16 "$(count '"converged"' "$response")" 0
}

step_17_heal() {
  assert_equal 17 "$(network HealFaults '{"ids": ["cut"]}')" '{"ids":["cut"]}'
  assert_equal 17 "$(network ListFaults)" '{}'
  converged 17 3 2
  assert_matches 17 "$(network Explain)" '"converged":true'
}

steps_18_to_20_crash_and_restart() {
  watch beginning n4 '{"fromBeginning": true}'
  for text in hello 'while cut' 'hello back' left right; do await_output beginning "\"text\": \"$text\""; done
  token=$(field resumeToken "$(one_line <"$DIR/beginning")")
  network CrashNodes '{"nodes": {"names": ["n4"]}}' >/dev/null
  assert_matches 19 "$(node n4 GetNode)" 'Code: Unavailable' '"reason":"CLOSED"'
  assert_matches 19 "$(network ListNodes)" '"name":"n4","state":"NODE_STATE_DOWN"'
  assert_matches 19 "$(node n1 SendMessage '{"text": "without n4"}')" '"id":4,'
  node n5 AwaitRumors '{"versionVector": [{"origin": "n1", "epoch": "'"$n1_epoch"'", "lastId": 4}]}' >/dev/null
  network RestartNodes '{"nodes": {"names": ["n4"]}, "memory": "NODE_MEMORY_LOST"}' >/dev/null
  node n4 AwaitRumors '{"versionVector": [{"origin": "n1", "epoch": "'"$n1_epoch"'", "lastId": 4}, {"origin": "n5", "epoch": "'"$n5_epoch"'", "lastId": 2}]}' >/dev/null
  # The restarted node has a new log, so the watch starts from the beginning. A client must drop the messages that it
  # has already received (IDs up to 3 from n1 and up to 2 from n5).
  watch again n4 '{"resumeToken": "'"$token"'"}'
  await_output again '"logReset": true'
  await_output again '"text": "without n4"'
  assert_equal 20 "$(one_line <"$DIR/again" | grep -o '"origin":"n1","id":[4-9]\|"origin":"n5","id":[3-9]')" '"origin":"n1","id":4'
  assert_equal 20 "$(count '"text"' "$(node n4 ListMessages '{"filter": {"kind": "MESSAGE_KIND_RUMOR"}}')")" 6
  converged 20 4 2
}

step_21_lines() {
  assert_matches 21 "$(network ListOutputLines '{"node": "n5"}')" '"CLIENT MESSAGE hello back"' '"PRIVATE origin n1 hop-limit [0-9]* contents for you alone"'
  assert_equal 21 "$(network ListOutputLines '{"node": "n5", "limit": 2}' | grep -o '","' | wc -l | tr -d ' ')" 1
}

step_22_errors() {
  assert_matches 22 "$(node n9 GetNode)" 'Code: NotFound' '"reason":"UNKNOWN_NODE"'
  long=$(head -c 8193 /dev/zero | tr '\0' x)
  assert_matches 22 "$(node n1 SendMessage '{"text": "'"$long"'"}')" 'Code: InvalidArgument' '"reason":"TEXT_TOO_LONG"' '"limit":"8192"'
  assert_matches 22 "$(node n1 BatchSendMessages '{"texts": ["valid", ""]}')" '"reason":"INVALID_TEXT"' '"index":"1"'
}

step_23_report() { assert_matches 23 "$(network GetReport)" "\"seed\":\"7\",\"engine\":\"$ENGINE\"" '"upNodeCount":5,"rumorCount":"6"'; }

step_24_delete() {
  network DeleteNetwork >/dev/null
  assert_equal 24 "$(network ListNetworks)" '{}'
}

step_1_create
step_2_add_a_peer
steps_3_and_4_send_watch_resume
steps_5_and_6_await
steps_7_to_9_private_message
step_10_share
step_11_search
step_12_download
steps_13_and_14_partition
steps_15_and_16_explain
step_17_heal
steps_18_to_20_crash_and_restart
step_21_lines
step_22_errors
step_23_report
step_24_delete
echo 'PASS: all steps succeeded'
