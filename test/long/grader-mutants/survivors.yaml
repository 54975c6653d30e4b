# The mutants that `peerster conform` accepts, grouped by reason. A mutant's name consists of its file, its function and
# the changed line. Requirement IDs refer to docs/reference/protocol.md.
#
# The classification is model-labelled: a language model assigned the groups and wrote the reasons.

# Mutants that behave like the original. The check fails if a grader rejects one of them.
equivalent:
  - reason: The coin is still fair.
    mutants:
      - "node.py flip_coin: if random.random() <= 0.5"
      - "node.py flip_coin: if random.random() >= 0.5"
  - reason: No rumor has an ID below 1, so the defaults 0 and 1 give the same result.
    mutants:
      - "node.py on_status: if peer == sender and number < theirs.get(origin, 0)"
      - "node.py first_missing: held = max(theirs.get(origin, 0), 1) - 1"
  - reason: The order of the arguments of max does not matter.
    mutants:
      - "node.py first_missing: held = max(1, theirs.get(origin, 1)) - 1"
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
  - reason: The graders allow a longer acknowledgment timeout than that of G7, because course nodes use different timeouts.
    mutants:
      - "node.py send_rumor: self.in_flight[key] = self.set_timer(2, self.flip_coin, key)"
  - reason: The course allows a node to include the sender of a rumor when it picks a random peer.
    mutants:
      - "node.py on_rumor: self.accept(rumor, None)"
      - 'node.py accept: self.send_rumor("MONGERING with", self.random_peer(None), rumor)'
  - reason: Q3 allows a node to give the sender of a search request a share of the budget.
    mutants:
      - "search.py on_search_request: self.spread_request(request, None)"
  - reason: Some nodes of the 2018 course decrement the hop limit before they compare it with 0.
    mutants:
      - "node.py on_private: if message.hop_limit > 1"
  - reason: Q2 does not forbid a SearchReply without results.
    mutants:
      - "search.py on_search_request: results => True"
  - reason: The graders create _Downloads before they start a node, so a node may rely on that directory.
    mutants:
      - "files.py save: directory.mkdir(exist_ok=True) => pass"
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
wrong:
  - reason: The violated requirement is advisory, so conform prints a warning and fails only with --strict.
    mutants:
      - "node.py on_send: self.on_private(PrivateMessage(self.name, 1, text, destination, hop_limit=10))"
      - "node.py on_simple: message.original_name != self.name => True"
      - 'node.py set_next_hop: print("DSDV", rumor.origin, sender) => pass'
      - "node.py set_next_hop: rumor.text => True"
      - "files.py download: self.files[metahash] = name => pass"
      - "search.py constants: ENOUGH = 1"
      - "search.py download: found = [node for key, node in self.found if key != metahash]"
      - "search.py on_result: self.found.get(key) != chunks => True"
      - "search.py on_result: self.found[key] = chunks => pass"
      - "search.py on_result: len(self.full) == ENOUGH => True"
      - "search.py on_result: if len(self.full) != ENOUGH"
      - "search.py spread_request: budget > 0 => True"
      - "search.py spread_request: if budget > -1"
      - "search.py spread_request: if budget >= 0"
  - reason: The node sends nothing, but reports no error to its client (M4). Clients of the course receive no responses.
    mutants:
      - "node.py on_send: destination in self.next_hops => True"
      - 'node.py on_send: raise RefusedError(f"no route to {destination}: no rumor from that node has been received yet") => pass'
  - reason: The node shares an empty file. The course does not require F7, and no check covers it.
    mutants:
      - "files.py share: if not -1 < len(metafile) <= CHUNK"
      - "files.py share: if not 0 <= len(metafile) <= CHUNK"
      - 'files.py share: raise RefusedError(f"{path} must be a file of 1 byte to 2 MiB.") => pass'
  - reason: The checks do not measure the intervals of Q4 and Q6 precisely, because load would distort them.
    mutants:
      - "search.py constants: DUPLICATE_TIME = 0.25"
      - "search.py constants: DUPLICATE_TIME = 0.75"
      - "search.py search: self.set_timer(0, self.search_again, keywords, 2 * following)"
      - "search.py search: self.set_timer(2, self.search_again, keywords, 2 * following)"
  - reason: The round with budget 1 sends no request, so the search only starts one second late (Q4).
    mutants:
      - "search.py constants: FIRST_BUDGET, LAST_BUDGET = 1, 32"
  - reason: The node refuses a download without a source, which leaves the advisory requirement Q21 untested.
    mutants:
      - "search.py download: if not source and found"
  - reason: No check requests a download from an unknown source, or sends a SearchReply before the first search.
    mutants:
      - 'search.py download: raise RefusedError(f"No node is known to have {name}. Search for the file first.") => pass'
      - "search.py on_start: self.full = None => pass"
  - reason: The fault shows only with a name or a hash that sorts after those in the checks.
    mutants:
      - "files.py on_data_reply: if reply.hash_value in self.requests and sha256(reply.data).digest() >= reply.hash_value"
      - "search.py download: found = [node for key, node in self.found if key >= metahash]"
  - reason: A download from a silent source never fails with an error (F5). Observing that would take minutes.
    mutants:
      - 'files.py fetch: return print(source, "is not responding") => return'
      - "files.py fetch: self.requests[key] = resume, self.set_timer(RETRY_TIME, self.fetch, key, source, resume, attempts + 1)"
      - "files.py fetch: self.requests[key] = resume, self.set_timer(RETRY_TIME, self.fetch, key, source, resume, attempts - 0)"
  - reason: The node requests blocks again after it has received them. The checks allow any number of retransmissions.
    mutants:
      - "files.py on_data_reply: timer.cancel() => pass"
  - reason: After a coin flip, the node may pick the same peer again (G12). No check restricts that choice.
    mutants:
      - 'node.py flip_coin: self.send_rumor("FLIPPED COIN sending rumor to", self.random_peer(None), self.rumors[origin][number - 1])'
  - reason: The node sends its last rumor instead of its first if a Status has the next ID 0, which no correct peer sends.
    mutants:
      - "node.py first_missing: held = max(theirs.get(origin, 1), 0) - 1"
  - reason: The remainder of a budget always goes to the same neighbors (Q3). The checks compare only the shares.
    mutants:
      - "search.py spread_request: random.shuffle(others) => pass"
