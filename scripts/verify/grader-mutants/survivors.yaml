# The mutants that `peerster conform` accepts, grouped by reason. A mutant's name consists of its file, its function and
# the changed line. Requirement IDs refer to docs/reference/protocol.md.

# Mutants that behave like the original. The check fails if a grader rejects one of them.
equivalent:
  - reason: The coin is still fair.
    mutants:
      - "node.py flip_coin: if random.random() <= 0.5"
      - "node.py flip_coin: if random.random() >= 0.5"
      - "coin.py flip_coin: if other is not None and random.random() <= 0.5"
      - "coin.py flip_coin: if other is not None and random.random() >= 0.5"
  - reason: No rumor has an ID below 1, so the defaults 0 and 1 give the same result.
    mutants:
      - "node.py on_status: if peer == sender and number < theirs.get(origin, 0)"
      - "node.py first_missing: held = max(theirs.get(origin, 0), 1) - 1"
      - "coin.py on_status: if peer == sender and number < theirs.get(origin, 0)"
      - "status.py first_missing: held = max(theirs.get(origin, 0), 1) - 1"
  - reason: The order of the arguments of max does not matter.
    mutants:
      - "node.py first_missing: held = max(1, theirs.get(origin, 1)) - 1"
      - "status.py first_missing: held = max(1, theirs.get(origin, 1)) - 1"
  - reason: A node has no route to itself, so it forwards nothing.
    mutants:
      - "routing.py on_private: message.destination != self.name => True"
  - reason: The length of a metafile is a multiple of 32.
    mutants:
      - "files.py share: if not 1 < len(metafile) <= CHUNK"
  - reason: The budgets are powers of two, so the last budget is still 32.
    mutants:
      - "search.py constants: FIRST_BUDGET, LAST_BUDGET = 2, 31"
  - reason: A valid chunk map is never longer than the file.
    mutants:
      - "search.py on_result: if self.full is not None and len(chunks) >= result.chunk_count"
  - reason: The search ends when the number of matches reaches the limit, so the number never exceeds it.
    mutants:
      - "search.py on_result: if len(self.full) >= ENOUGH"

# Mutants that behave differently in a way that the protocol allows. The check fails if a grader rejects one of them.
legal:
  - reason: A direct neighbor receives the hop limit 10, as in the 2018 course (M2).
    mutants:
      - "node.py on_send: self.on_private(PrivateMessage(self.name, 0, text, destination, hop_limit=11))"
      - "routing.py constants: HOP_LIMIT = 11"
  - reason: The graders allow a longer acknowledgment timeout than that of G7, because course nodes use different timeouts.
    mutants:
      - "node.py send_rumor: self.in_flight[key] = self.set_timer(2, self.flip_coin, key)"
      - "coin.py constants: ACKNOWLEDGMENT_TIMEOUT = 2"
  - reason: F5 prescribes neither the interval nor the number of retransmissions.
    mutants:
      - "files.py constants: RETRY_TIME = 4"
      - "files.py constants: RETRY_TIME = 6"
      - "files.py constants: ATTEMPTS = 11"
      - "files.py constants: ATTEMPTS = 13"
      - "files.py fetch: if attempts == -1"
      - "files.py fetch: if attempts == 1"
      - "files.py fetch: self.requests[key] = resume, self.set_timer(RETRY_TIME, self.fetch, key, source, resume, attempts - 2)"

# Mutants that violate the protocol. They count against the kill rates.
wrong: []
