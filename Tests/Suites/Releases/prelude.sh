# Precedes the script of every job. TOOL is the command; RECORDS is the folder for what it did.

# Runs the command, and records its arguments, output and exit code. Where it can print JSON, it is asked to.
etcd-playbook() {
    local record=$RECORDS/$EPOCHREALTIME json=() status=0 own=0 word
    if [[ "$* " =~ ^($PRINTS_JSON)\  && ! " $* " =~ \ (--format|-w)\  ]]; then json=(--format json); fi
    echo "$*" >"$record.arguments"
    # The words after -- belong to another command.
    for word; do
        [ "$word" != -- ] || break
        own=$((own + 1))
    done
    "$TOOL" "${@:1:own}" "${json[@]}" "${@:own+1}" <&0 >"$record.output" 2>"$record.errors" &
    echo $! >"$record.pid"
    wait $! || status=$?
    rm "$record.pid"
    echo $status >"$record.code"
    cat "$record.output"
    [ $status = 0 ] || cat "$record.errors" >&2
    return $status
}

# Repeats a command until it succeeds, or the command in the background has ended.
await() {
    until "$@" >/dev/null 2>&1; do
        [ -n "$(jobs -r)" ] || return 1
        sleep 0.1
    done
}

# Sends a signal, TERM by default, to the command in the background, and waits for its end.
interrupt() {
    kill -s "${1:-TERM}" "$(cat "$RECORDS"/*.pid)"
    wait
}

# Succeeds if the run in the background waits in a step `watch`. The journal cannot show this: it ends with the
# previous step both before and after the watch has begun, and a signal leaves different results in the two cases.
is_watching() { grep -qE 'watch( \[.*\])?: waiting' "$RECORDS"/*.errors; }

# Succeeds if a followed place has the deletion of a key.
has_deletion() { "$TOOL" snapshot changes "$1" "$2" --deletions --decrypt-with age.key | grep -q -- --revision; }

# Succeeds if a followed place has its first snapshot.
has_snapshot() { "$TOOL" snapshot list "$1" | grep -qE '(any|one) moment|^restorable'; }
