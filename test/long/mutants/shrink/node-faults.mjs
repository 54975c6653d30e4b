/**
 * Mutants of the stdio nodes in Go, Python and JavaScript, with at most one replacement per language. The list contains
 * typical bugs that a network run can detect.
 */

const GO = 'examples/node/main.go';
const PYTHON = 'examples/node.py';
const JAVASCRIPT = 'test/fixtures/stdio-node/node.mjs';

/** @type {Record<string, [file: string, find: string, replace: string][]>} */
const REPLACEMENTS = {
  'status-tells-the-last-id': [
    [GO, 'Identifier: origin, NextID: g.nextID(origin)}', 'Identifier: origin, NextID: g.nextID(origin) - 1}'],
    [PYTHON, 'PeerStatus(origin, self.next_id(origin))', 'PeerStatus(origin, self.next_id(origin) - 1)'],
    [JAVASCRIPT, '[origin, known.length + 1]', '[origin, known.length]'],
  ],
  'no-acknowledgment': [
    [GO, '\t\tg.accept(rumor, sender)\n\t}\n\tg.sendStatus(sender)\n', '\t\tg.accept(rumor, sender)\n\t}\n'],
    [
      PYTHON,
      '            self.accept(rumor, sender)\n        self.send_status(sender)\n',
      '            self.accept(rumor, sender)\n',
    ],
    [JAVASCRIPT, "if (fault !== 'no-acknowledgment') this.sendStatus(from);", ''],
  ],
  'ids-start-at-0': [
    [GO, 'ID: g.nextID(g.Name), Text: text', 'ID: g.nextID(g.Name) - 1, Text: text'],
    [PYTHON, 'self.next_id(self.name), text)', 'self.next_id(self.name) - 1, text)'],
    [JAVASCRIPT, "(fault === 'ids-start-at-0' ? 1 : 0)", '1'],
  ],
  'relays-under-its-own-name': [
    [
      GO,
      '\tg.Send(peer, rumor)\n',
      '\tg.Send(peer, &gossipnode.RumorMessage{Origin: g.Name, ID: rumor.ID, Text: rumor.Text})\n',
    ],
    [PYTHON, 'self.send(peer, rumor)', 'self.send(peer, RumorMessage(self.name, rumor.id, rumor.text))'],
    [JAVASCRIPT, 'send(encodeRumor(rumor), to);', 'send(encodeRumor({ ...rumor, origin: this.name }), to);'],
  ],
  'stores-out-of-order': [
    [GO, 'if rumor.ID == g.nextID(rumor.Origin) {', 'if rumor.ID >= g.nextID(rumor.Origin) {'],
    [PYTHON, 'if rumor.id == self.next_id(rumor.origin):', 'if rumor.id >= self.next_id(rumor.origin):'],
    [JAVASCRIPT, 'rumor.id === this.nextId(rumor.origin)', 'rumor.id >= this.nextId(rumor.origin)'],
  ],
  'no-anti-entropy': [
    [GO, 'g.Every(g.AntiEntropy, func() { g.sendStatus(g.RandomPeer("")) })', ''],
    [PYTHON, 'self.every(self.anti_entropy, lambda: self.send_status(self.random_peer()))', ''],
    [JAVASCRIPT, "act({ timer: 'anti-entropy', after: settings.antiEntropy });", ''],
  ],
  'anti-entropy-only-once': [
    [GO, 'g.Every(g.AntiEntropy,', 'g.After(g.AntiEntropy,'],
    [PYTHON, 'self.every(self.anti_entropy, lambda', 'self.set_timer(self.anti_entropy, lambda'],
    [JAVASCRIPT, '      act({ timer, after: this.settings.antiEntropy });\n', ''],
  ],
  'no-timeout': [
    [GO, 'g.After(time.Second, func() { g.flipCoin(f) })', 'g.After(time.Second, func() {})'],
    [PYTHON, 'self.set_timer(1, self.flip_coin, key)', 'self.set_timer(1, lambda _: None, key)'],
    [JAVASCRIPT, 'else this.flipCoin(timer);', ''],
  ],
  'acknowledged-rumors-time-out': [
    [GO, '\tf.timer.Stop()\n', ''],
    [PYTHON, 'self.in_flight.pop(key).cancel()', 'self.in_flight.pop(key, None)'],
    [JAVASCRIPT, '    act({ timer: key, after: null });\n', ''],
  ],
  'one-acknowledgment-a-status': [
    [GO, '\t\t\tg.flipCoin(f)\n\t\t}\n', '\t\t\tg.flipCoin(f)\n\t\t\tbreak\n\t\t}\n'],
    [
      PYTHON,
      'number < theirs.get(origin, 1):\n                self.flip_coin(key)',
      'number < theirs.get(origin, 1):\n                self.flip_coin(key)\n                break',
    ],
  ],
  'coin-always-tails': [
    [GO, 'g.Random.Intn(2) == 0', 'g.Random.Intn(2) == 2'],
    [PYTHON, 'random.random() < 0.5', 'random.random() < 0'],
    [JAVASCRIPT, 'this.random() < 0.5', 'this.random() < 0'],
  ],
  'coin-always-heads': [
    [GO, 'g.Random.Intn(2) == 0', 'g.Random.Intn(2) < 2'],
    [PYTHON, 'random.random() < 0.5', 'random.random() < 1'],
    [JAVASCRIPT, 'this.random() < 0.5', 'this.random() < 1'],
  ],
  'never-asks-for-what-it-lacks': [
    [GO, '{\n\t\tg.sendStatus(sender)\n\t} else {', '{\n\t} else {'],
    [
      PYTHON,
      '        elif any(next_id > self.next_id(origin) for origin, next_id in theirs.items()):\n            self.send_status(sender)\n',
      '',
    ],
    [
      JAVASCRIPT,
      'else if ([...nextIds].some(([origin, nextId]) => nextId > this.nextId(origin))) this.sendStatus(from);',
      '',
    ],
  ],
  'overlooks-what-a-status-does-not-name': [
    [
      GO,
      'if id := max(theirs[origin], 1); id < g.nextID(origin) {',
      'if id := theirs[origin]; id > 0 && id < g.nextID(origin) {',
    ],
    [PYTHON, 'held = max(theirs.get(origin, 1), 1) - 1', 'held = theirs.get(origin, len(rumors) + 1) - 1'],
    [JAVASCRIPT, '(nextIds.get(origin) ?? 1) <= known.length', 'nextIds.get(origin) <= known.length'],
  ],
  'sends-the-newest-first': [
    [GO, 'return g.rumors[origin][id-1]', 'return g.rumors[origin][len(g.rumors[origin])-1]'],
    [PYTHON, 'return rumors[held]', 'return rumors[-1]'],
    [
      JAVASCRIPT,
      'this.monger(missing[1][Math.max(1, nextIds.get(missing[0]) ?? 1) - 1], from)',
      'this.monger(missing[1].at(-1), from)',
    ],
  ],
  'restarts-at-1': [
    [
      GO,
      '\tif rumor.ID == g.nextID(rumor.Origin) {',
      '\tif rumor.ID == g.nextID(rumor.Origin) && rumor.Origin != g.Name {',
    ],
    [
      PYTHON,
      'if rumor.id == self.next_id(rumor.origin):',
      'if rumor.id == self.next_id(rumor.origin) and rumor.origin != self.name:',
    ],
    [
      JAVASCRIPT,
      'if (rumor.id === this.nextId(rumor.origin))',
      'if (rumor.id === this.nextId(rumor.origin) && rumor.origin !== this.name)',
    ],
  ],
  'two-messages-in-one-packet': [
    [
      JAVASCRIPT,
      "act({ send: Buffer.from(bytes).toString('base64'), to })",
      "act({ send: Buffer.from([...bytes, ...bytes]).toString('base64'), to })",
    ],
  ],
  'fields-in-another-order': [
    [
      'test/fixtures/stdio-node/packets.mjs',
      '...number(2, id), ...bytes(3, utf8.encode(content))',
      '...bytes(3, utf8.encode(content)), ...number(2, id)',
    ],
  ],
};

export const NODE_MUTANTS = Object.entries(REPLACEMENTS).flatMap(([name, replacements]) =>
  replacements.map(([file, find, replace]) => ({ name, file, find, replace })),
);
