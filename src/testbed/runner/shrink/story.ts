// Builds a counterexample: the short sequence of events that leads to an external node's first incorrect response.
//
// The method is differential testing. The inputs that each external node received during the run are replayed in
// isolation, both to the external program and to a built-in reference node. The counterexample ends at the first
// response in which the two differ in a way that the protocol does not allow. Delta debugging then removes the earlier
// inputs that are not needed to reproduce that difference.

import type { Node } from '../../../core/node.js';
import type { Rumor, Status } from '../../../core/protocol/packet.js';
import { decode } from '../../../wire/codec.js';
import { describeDatagram } from '../../../wire/explain-text.js';
import type { DetectedViolation } from '../../checker/traffic/checker-state.js';
import { EmulatedEngine } from '../../engines/emulated/emulated-engine.js';
import { NodeAddresses } from '../../engines/emulated/node-addresses.js';
import { StdioNodeDriver } from '../../engines/emulated/stdio-driver.js';
import { NO_STDIO_NODES } from '../../engines/emulated/stdio-manager.js';
import type { RunObserverFactory } from '../../engines/network-observer.js';
import type { ProgramEvent, ProgramStarter, StartEvent, StepObserver } from '../../engines/stdio-protocol.js';
import { EVENT_LOOP } from '../../engines/time-slicing.js';
import { shorten, toLine } from '../../external/stdio/stdio-process.js';
import { sequencePicture } from '../../report/charts/sequence.js';
import { COURSE_2018, datagramKind } from '../../scenario/courses/peerster.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { type ExternalProgram, programFor } from '../../scenario/programs/external-program.js';
import { addedNodes, type Scenario } from '../../scenario/scenario.js';
import { linksOf } from '../../scenario/topology/resolve-links.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../scenario/traffic-requirements.js';
import { splitFailure } from '../../supervisor/process-handle.js';
import { standardPartOf } from '../diff/diff-runs.js';
import type { Network } from '../network.js';
import { PLAIN, type PlayOptions, playScenario } from './play.js';
import { nodeNames, shrinkList } from './search.js';

/** One step of a counterexample: a datagram or another action of a node. */
export interface StoryStep {
  /** Network time in milliseconds, as used in the program's input events and in the run report. */
  readonly at: number;
  readonly from: string;
  /** Receiver of the datagram. If undefined, the step is not a datagram, and `text` describes an action of `from`. */
  readonly to?: string;
  readonly text: string;
  /**
   * Role of the step: context (`given`), a dropped datagram (`lost`), the incorrect behavior (`wrong`), or the behavior
   * of the reference node (`correct`).
   */
  readonly kind: 'given' | 'lost' | 'wrong' | 'correct';
}

export interface Story {
  readonly nodes: readonly string[];
  readonly steps: readonly StoryStep[];
  /** The violated requirement, prefixed with its ID if it has one. */
  readonly requirement: string;
}

/** Renders a counterexample as an SVG sequence diagram. `about` describes the failure in the text alternative. */
export function drawStory({ nodes, steps, requirement }: Story, about: string): string {
  const drawn = steps.map(({ kind, text, ...step }) => ({
    ...step,
    text: kind === 'correct' ? `correct: ${text}` : text,
    look: kind,
  }));
  return sequencePicture({ about: `${about}. ${requirement}`, nodes, steps: drawn });
}

/** An external input to a node: a datagram, or a message from a client. */
type Input = ProgramEvent & { readonly event: 'datagram' | 'send' };

/** One instance of an external node, with all inputs that it received during the run. */
interface Instance {
  readonly start: StartEvent;
  readonly inputs: Input[];
}

/** An input to which an external node responded differently from the reference node, and the preceding inputs. */
interface Mistake {
  readonly instance: Instance;
  readonly before: readonly Input[];
  readonly input: Input;
}

/** A datagram that a replayed node sent. */
interface Sent {
  readonly at: number;
  /** Index of the destination node. */
  readonly to: number;
  readonly bytes: Uint8Array;
}

/** The datagrams that a node sent immediately after an input, and its earlier rumors that may still be in flight. */
interface Answer {
  readonly sent: readonly Sent[];
  readonly before: readonly Sent[];
}

const addresses = new NodeAddresses();

/**
 * Builds a counterexample for a failing scenario. Errors from `runTrial` are propagated.
 *
 * @returns The counterexample, or undefined if every node responds like the reference node and no requirement is
 *   violated.
 */
export async function tellStory(
  scenario: Scenario,
  options: PlayOptions & { readonly programStarter: ProgramStarter },
): Promise<Story | undefined> {
  const instances: Instance[] = [];
  const lost: StoryStep[] = [];
  const instanceOf = (name: string): Instance => instances.findLast(({ start }) => start.name === name) as Instance;
  let end: Parameters<StoryTeller['tellEnd']> | undefined;
  const turns: StepObserver = {
    add: (name, event) => {
      if (event.event === 'start') instances.push({ start: event, inputs: [] });
      else if (isInput(event)) instanceOf(name).inputs.push(event);
    },
    // A program that fails on its start event has no instance yet.
    fail: (name, event, error) =>
      void (end ??= [name, event.event === 'start' ? [] : instanceOf(name).inputs, event, error]),
  };
  let network: Network | undefined;
  const observers = [observeLosses(lost)];
  const failure = await playScenario(scenario, {
    ...options,
    turns,
    observers,
    onOpen: (opened) => (network = opened),
  });
  const { assertion } = failure ?? {};
  const { violations = [] } = network ?? {};
  const asserted = assertion?.kind === 'conforms' ? assertion.requirement : undefined;
  const violation = violations.find(({ requirement }) => requirement === asserted) ?? violations[0];
  const teller = new StoryTeller(scenario, options.seed, options.programStarter, lost, violation);
  if (end !== undefined && assertion === undefined) return teller.tellEnd(...end);
  // The reference node supports neither nodes that join later nor simple mode.
  const isComparable = addedNodes(scenario).length === 0 && !instances.some(({ start }) => start.simple);
  const mistakes = isComparable ? instances.flatMap((instance) => teller.firstMistake(instance) ?? []) : [];
  const [first] = mistakes.toSorted((a, b) => a.input.now - b.input.now);
  return first === undefined ? violation && teller.tellViolation(violation) : teller.tell(first, options.signal);
}

function isInput(event: ProgramEvent): event is Input {
  return event.event === 'datagram' || event.event === 'send';
}

/** Returns an observer that appends a step to `lost` for each rumor that a link drops. */
function observeLosses(lost: StoryStep[]): RunObserverFactory {
  let last: Uint8Array;
  return (nodes) => ({
    sent: (_at, _from, _to, bytes) => void (last = bytes),
    onPacket: (at, from, to, kind, _bytes, delay) => {
      if (delay !== DROP || kind !== 'rumor') return;
      lost.push({ at, from: nodes.nameOf(from), to: nodes.nameOf(to), text: describePacket(last), kind: 'lost' });
    },
  });
}

/** Maximum number of evidence datagrams or inputs in a counterexample. The most recent ones are shown. */
const MOST_EVIDENCE = 3;

class StoryTeller {
  private readonly links;
  private readonly names: readonly string[];

  /**
   * @param lost The rumors that links dropped during the run.
   * @param violation A known protocol violation. If present, the counterexample explains this violation.
   */
  constructor(
    private readonly scenario: Scenario,
    private readonly seed: number,
    private readonly pool: ProgramStarter,
    private readonly lost: readonly StoryStep[],
    private readonly violation: DetectedViolation | undefined,
  ) {
    this.names = nodeNames(scenario);
    this.links = linksOf(scenario);
  }

  firstMistake(instance: Instance): Mistake | undefined {
    if (this.violation !== undefined && this.names[this.violation.node] !== instance.start.name) return undefined;
    const inputs = instance.inputs.filter(isReadable);
    const differences = this.differences(instance, inputs);
    const at = inputs.findIndex((input, place) => this.isMistake(input, differences[place] as Difference));
    return at < 0 ? undefined : { instance, before: inputs.slice(0, at), input: inputs[at] as Input };
  }

  /**
   * For each input, compares the external node's response with the response of a reference node that issues route
   * rumors at the same times.
   */
  private differences(instance: Instance, inputs: readonly Input[]): readonly Difference[] {
    const sent: Sent[] = [];
    const own = this.answers(instance, inputs, sent);
    const { peers, now } = instance.start;
    // First send the reference node a greeting that shows no rumors under its name. Otherwise, it might republish
    // messages.
    const first = peers
      .slice(0, 1)
      .map((from): Input => ({ event: 'datagram', now, from, data: COURSE_2018.datagrams.greeting }));
    const correct = this.answers(instance, [...first, ...inputs], [], sent).slice(first.length);
    return inputs.map((input, place) => this.differenceOf(input, own[place] as Answer, correct[place] as Answer));
  }

  /** Compares two responses. A missing Status is ignored unless G5 is violated, because the node may send it later. */
  private differenceOf(input: Input, own: Answer, correct: Answer): Difference {
    const difference = differenceOf(input, own, correct);
    const [wrong, missing] = difference;
    if (requirementOf(input, difference) !== 'G5' || this.violation?.requirement === 'G5') return difference;
    return [wrong, missing.filter(({ bytes }) => datagramKind(bytes) !== 'status')];
  }

  /**
   * Reports whether a difference is part of the known violation. If no violation is known, missing datagrams are
   * tolerated because they may be sent later, except for a rumor that a Status requested.
   */
  private isMistake(input: Input, [wrong, missing]: Difference): boolean {
    const { violation } = this;
    if (violation !== undefined)
      return wrong.length + missing.length > 0 && violation.evidence.some(({ at }) => at === input.now);
    const isAsked =
      requirementOf(input, [wrong, missing]) === 'G10' && missing.some(({ bytes }) => datagramKind(bytes) === 'rumor');
    return wrong.length > 0 || isAsked;
  }

  async tell({ instance, before, input }: Mistake, signal: AbortSignal | undefined): Promise<Story> {
    const differenceAfter = (inputs: readonly Input[]) =>
      this.differences(instance, [...inputs, input]).at(-1) as Difference;
    const shown = inShort(differenceAfter(before));
    const needed = await shrinkList(before, async (kept) => {
      // Yield to the event loop so that the signal can be aborted.
      await new Promise<void>((resolve) => EVENT_LOOP.soon(resolve));
      signal?.throwIfAborted();
      return inShort(differenceAfter(kept)) === shown;
    });
    const difference = differenceAfter(needed);
    const [wrong, missing] = difference;
    const { name } = instance.start;
    const at = input.now;
    const correct = this.describeAnswer(at, name, [missing, wrong], 'correct');
    const isRepeated = ({ from, to, text }: StoryStep): boolean =>
      correct.some((step) => step.from === from && step.to === to && step.text === text);
    const lost = this.lost.filter((step) => step.at < at && (step.to === name || isRepeated(step))).slice(-1);
    const given = [...needed, input].map((each) => this.describeInput(each, name));
    return this.storyOf(inWords(this.violation?.requirement ?? requirementOf(input, difference)), [
      ...[...given, ...lost].toSorted((a, b) => a.at - b.at),
      ...this.describeAnswer(at, name, [wrong, missing], 'wrong'),
      ...correct,
    ]);
  }

  /** Builds a counterexample from a violation's evidence, for violations that no single response explains. */
  tellViolation({ requirement, node, at, description, evidence }: DetectedViolation): Story {
    const name = this.names[node] as string;
    const datagrams = evidence.slice(-MOST_EVIDENCE).map(({ at: sentAt, from, to, bytes }): StoryStep => {
      const ends = { from: this.names[from] as string, to: this.names[to] as string };
      return {
        at: sentAt,
        ...ends,
        text: describePacket(bytes),
        kind: from === node && sentAt === at ? 'wrong' : 'given',
      };
    });
    return this.storyOf(inWords(requirement), [...datagrams, { at, from: name, text: description, kind: 'wrong' }]);
  }

  /** Builds a counterexample for a program that exited or violated the stdio protocol while handling an event. */
  tellEnd(name: string, inputs: readonly Input[], event: ProgramEvent, { message }: Error): Story {
    const given = [...inputs, event].slice(-MOST_EVIDENCE).map((each) => this.describeInput(each, name));
    const text = splitFailure(message).title.replace(`${name} `, '');
    const end: StoryStep = { at: event.now, from: name, text, kind: 'wrong' };
    return this.storyOf('a program must respond to every event until the network stops', [...given, end]);
  }

  /**
   * Replays inputs to an isolated node and returns its response to each input.
   *
   * @param sent Receives every datagram that the node sends.
   * @param replaced The datagrams that the external node sent. If present, the reference node runs instead of the
   *   external node and issues route rumors at the same times.
   */
  private answers(
    instance: Instance,
    inputs: readonly Input[],
    sent: Sent[],
    replaced?: readonly Sent[],
  ): readonly Answer[] {
    const { start } = instance;
    const own = this.names.indexOf(start.name);
    const { now: startedAt, ...facts } = start; // Time in the replay starts at 0 when the instance starts.
    const program = programFor({ name: start.name }, this.scenario.programs) as ExternalProgram;
    let played: StdioNodeDriver | undefined;
    const network = EmulatedEngine.open({
      links: this.links,
      nodes: this.names.map((name) => ({ name })),
      seed: this.seed,
      settings: { ...start.settings, ...PLAIN, routeRumorInterval: 0 },
      behavior: { transitTime: () => DROP, extraCopies: () => 0, changeOf: () => undefined },
      createObservers: () => ({
        datagramObservers: [{ sent: (at, from, to, bytes) => void (from === own && sent.push({ at, to, bytes })) }],
      }),
      createStdioNodes: (network) => ({
        ...NO_STDIO_NODES,
        create: (node, { peers }) => {
          if (node !== own || replaced !== undefined) return undefined;
          // Drop datagrams that the node addresses to itself or to an unknown node.
          const send = (data: Uint8Array, to: number) =>
            to !== own && to in this.names && network.transmit(data, network.peer(to), data.length);
          const host = { addresses, format: COURSE_2018.datagrams, send, onPrinted: () => {}, onFailure: () => {} };
          return (played = new StdioNodeDriver(this.pool.start(program), host, facts, peers));
        },
      }),
    });
    let early = inputs.length;
    const answers = inputs.map((input, place) => {
      runBeside(replaced ?? [], network, own, input.now - startedAt);
      if (replaced !== undefined && early === inputs.length && isEarly(input, network.node(own))) early = place;
      const before = sent.filter(
        ({ at, bytes }) => at > network.now - start.settings.ackTimeout && datagramKind(bytes) === 'rumor',
      );
      const { length } = sent;
      if (input.event === 'datagram')
        network.deliver(own, addresses.nodeOf(input.from) as number, input.data, input.data.length);
      else network.act(own, (node) => void (played === undefined ? node.publish(input.text) : played.send(input.text)));
      return { sent: sent.slice(length), before };
    });
    played?.end();
    if (early >= inputs.length - 1) return answers;
    // Built-in nodes buffer out-of-order rumors, but other programs may discard them. Compute the remaining responses
    // as if that rumor had never arrived.
    return [
      ...answers.slice(0, early + 1),
      ...this.answers(instance, inputs.toSpliced(early, 1), [], replaced).slice(early),
    ];
  }

  private storyOf(requirement: string, steps: readonly StoryStep[]): Story {
    const nodes = this.names.filter((name) => steps.some(({ from, to }) => from === name || to === name));
    return { nodes, steps, requirement };
  }

  private describeInput(input: ProgramEvent, name: string): StoryStep {
    const at = input.now;
    if (input.event === 'send') return { at, from: name, text: `publishes “${input.text}”`, kind: 'given' };
    if (input.event !== 'datagram')
      return { at, from: name, text: `receives ${shorten(toLine(input).trimEnd())}`, kind: 'given' };
    const from = this.names[addresses.nodeOf(input.from) as number] as string;
    return { at, from, to: name, text: describePacket(input.data), kind: 'given' };
  }

  /** Converts a response to steps. If the response is empty, the step names the packet kinds that `other` contains. */
  private describeAnswer(at: number, from: string, [answer, other]: Difference, kind: StoryStep['kind']): StoryStep[] {
    const kinds = new Set(other.map(({ bytes }) => datagramKind(bytes)));
    if (answer.length === 0) return [{ at, from, text: `sends no ${[...kinds].join(' or ')}`, kind }];
    return answer.map(({ to, bytes }) => ({
      at,
      from,
      to: this.names[to] as string,
      text: describePacket(bytes),
      kind,
    }));
  }
}

/** Advances the replay to time `end`, making the reference node issue each route rumor that appears in `sent`. */
function runBeside(sent: readonly Sent[], network: EmulatedEngine, own: number, end: number): void {
  const runTo = (at: number): unknown => network.runUntil(() => false, at - network.now);
  for (const { at, bytes } of sent.filter((each) => each.at >= network.now && each.at <= end)) {
    const [rumor, node] = [rumorIn(bytes), network.node(own)];
    if (rumor?.text !== '' || rumor.origin !== node.name || rumor.id !== node.nextId(node.name)) continue;
    runTo(at);
    network.act(own, () => node.issueRoute());
  }
  runTo(end);
}

/**
 * Reports whether an input can be decoded. Corrupted datagrams are excluded because programs may accept or drop them.
 */
function isReadable(input: Input): boolean {
  return input.event !== 'datagram' || typeof decode(input.data, 'course') === 'object';
}

/** The datagrams that a response should not contain, and the datagrams that it is missing. */
type Difference = readonly [wrong: readonly Sent[], missing: readonly Sent[]];

/**
 * Compares a node's response with the reference response, ignoring behavior that the protocol leaves unspecified:
 *
 * - For a Status, only the first datagram to its sender is compared. More may follow, and other peers are chosen
 *   randomly.
 * - A node does not have to respond to a Status while a rumor to its sender is in flight. It may also resend that
 *   rumor.
 * - If the sender is missing rumors from several origins, the node may choose any of those origins.
 * - A node may always forward the datagram that it just received.
 */
function differenceOf(input: Input, own: Answer, correct: Answer): Difference {
  const sender = input.event === 'datagram' ? addresses.nodeOf(input.from) : undefined;
  const isStatus = input.event === 'datagram' && datagramKind(input.data) === 'status';
  const relevantOf = (sent: readonly Sent[]): readonly Sent[] =>
    isStatus ? sent.filter(({ to }) => to === sender).slice(0, 1) : sent;
  const keyOf = ({ to, bytes }: Sent): string => `${to === sender} ${standardPartOf(bytes)}`;
  const without = (some: readonly Sent[], others: readonly Sent[]): readonly Sent[] => {
    const known = new Set(others.map(keyOf));
    return some.filter((each) => !known.has(keyOf(each)));
  };
  const onItsWay = isStatus ? correct.before.filter(({ bytes }) => isLacked(bytes, input.data)) : [];
  const [given, expected] = [relevantOf(own.sent), relevantOf([...correct.sent, ...onItsWay])];
  const isAwaited = given.length === 0 && own.before.some(({ to }) => to === sender);
  const isOnItsWay = isAwaited || without(given, correct.before).length < given.length;
  const [origin, other] = [given, expected].map(([answer]) => answer && rumorIn(answer.bytes)?.origin);
  const isOtherOrigin = origin !== undefined && other !== undefined && origin !== other;
  if (isStatus && (isOnItsWay || isOtherOrigin)) return [[], []];
  const passedOn = input.event === 'datagram' ? [{ at: input.now, to: Number.NaN, bytes: input.data }] : [];
  return [without(given, [...expected, ...passedOn]), without(expected, given)];
}

/** Summarizes the packets of a difference. Destinations are omitted because they may be chosen randomly. */
function inShort(difference: Difference): string {
  return difference.map((some) => some.map(({ bytes }) => describePacket(bytes)).join()).join('; ');
}

/** Reports whether a Status shows that its sender is missing the given rumor. */
function isLacked(rumor: Uint8Array, status: Uint8Array): boolean {
  const [sent, held] = [decode(rumor, 'course') as Rumor, decode(status, 'course') as Status];
  return (held.want.find(({ identifier }) => identifier === sent.origin)?.nextId ?? 1) <= sent.id;
}

/** Reports whether the input is a rumor whose ID is higher than the next ID that the node expects. */
function isEarly(input: Input, node: Node): boolean {
  const rumor = input.event === 'datagram' ? rumorIn(input.data) : undefined;
  return rumor !== undefined && rumor.id > node.nextId(rumor.origin);
}

function rumorIn(bytes: Uint8Array): Rumor | undefined {
  const packet = decode(bytes, 'course');
  return typeof packet === 'object' && packet.kind === 'rumor' ? packet : undefined;
}

/** Returns the protocol requirement that an incorrect response violates. */
function requirementOf(input: Input, [wrong, missing]: Difference): TrafficRequirement {
  const hasStatus = (answer: readonly Sent[]): boolean => answer.some(({ bytes }) => datagramKind(bytes) === 'status');
  if (input.event === 'send') return 'G1';
  if (datagramKind(input.data) === 'status') return missing.length === 0 ? 'G14' : 'G10';
  return hasStatus(missing) && !hasStatus(wrong) ? 'G5' : 'G3';
}

function inWords(requirement: TrafficRequirement): string {
  return `${requirement}: ${TRAFFIC_REQUIREMENTS[requirement]}`;
}

/** Describes a datagram briefly, for example `rumor n1 2 “b”` or `status: next ID n1 3`. */
function describePacket(bytes: Uint8Array): string {
  const packet = decode(bytes, 'course');
  if (typeof packet === 'string' || (packet.kind !== 'rumor' && packet.kind !== 'status'))
    return describeDatagram(bytes);
  if (packet.kind === 'rumor') return `rumor ${packet.origin} ${packet.id} “${packet.text}”`;
  if (packet.want.length === 0) return 'status: no rumors';
  return `status: next ID ${packet.want.map(({ identifier, nextId }) => `${identifier} ${nextId}`).join(', ')}`;
}
