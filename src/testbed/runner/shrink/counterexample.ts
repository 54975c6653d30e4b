// Builds a counterexample: the short sequence of events that leads to an external node's first incorrect response.
//
// The method is differential testing. The inputs that each external node received during the run are replayed in
// isolation, both to the external program and to a built-in reference node. The counterexample ends at the first
// response in which the two differ in a way that the protocol does not allow. Delta debugging then removes the earlier
// inputs that are not needed to reproduce that difference.

import type { Node } from '../../../core/node.js';
import { textOf } from '../../../core/protocol/content.js';
import { nodeNameOf } from '../../../core/protocol/epoch.js';
import { COURSE_MODE } from '../../../core/protocol/node-mode.js';
import { isRumor, isStatusPacket, type Rumor, type StatusPacket, statusOf } from '../../../core/protocol/packet.js';
import { formatCount } from '../../../text/format.js';
import { OriginFormatter } from '../../../text/origin.js';
import { decode } from '../../../wire/codec.js';
import { type ExplainedField, explain } from '../../../wire/explain.js';
import { describeDatagram } from '../../../wire/explain-text.js';
import type { DetectedViolation } from '../../checker/traffic/checker-state.js';
import { EmulatedEngine } from '../../engines/emulated/emulated-engine.js';
import { NodeAddresses } from '../../engines/foreign-nodes/node-addresses.js';
import { StdioNodeDriver } from '../../engines/foreign-nodes/stdio-driver.js';
import { NO_STDIO_NODES } from '../../engines/foreign-nodes/stdio-manager.js';
import type {
  ProgramEvent,
  ProgramStarter,
  StartEvent,
  StepObserver,
} from '../../engines/foreign-nodes/stdio-protocol.js';
import type { RunObserverFactory } from '../../engines/network-observer.js';
import { EVENT_LOOP } from '../../engines/time-slicing.js';
import { encodeEventLine, truncateLine } from '../../launchers/stdio/stdio-process.js';
import { renderSequenceDiagram } from '../../report/charts/sequence.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { COURSE_2018, datagramKind } from '../../scenario/programs/courses/peerster.js';
import { type ExternalProgram, programForNode } from '../../scenario/programs/external-program.js';
import { addedNodes, type Scenario } from '../../scenario/scenario.js';
import { linksOf } from '../../scenario/topology/resolve-links.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../scenario/traffic-requirements.js';
import { splitFailureMessage } from '../../supervisor/process-handle.js';
import type { ScenarioRunner } from '../scenario-runner.js';
import { nodeNames, shrinkList } from './search.js';
import { BASELINE_SETTINGS, runTrial, type TrialOptions } from './trial.js';

/** One step of a counterexample: a datagram or another action of a node. */
export interface CounterexampleStep {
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

export interface Counterexample {
  readonly nodes: readonly string[];
  readonly steps: readonly CounterexampleStep[];
  /** The violated requirement, prefixed with its ID if it has one. */
  readonly requirement: string;
}

/** Renders a counterexample as an SVG sequence diagram. `description` describes the failure in the text alternative. */
export function renderCounterexample({ nodes, steps, requirement }: Counterexample, description: string): string {
  const drawn = steps.map(({ kind, text, ...step }) => ({
    ...step,
    text: kind === 'correct' ? `correct: ${text}` : text,
    look: kind,
  }));
  return renderSequenceDiagram({ description: `${description}. ${requirement}`, nodes, steps: drawn });
}

/** An external input to a node: a datagram, or a message from a client. */
type Input = ProgramEvent & { readonly event: 'datagram' | 'send' };

type TimerEvent = ProgramEvent & { readonly event: 'timer' };

/** One instance of an external node, with all inputs and timer events that it received during the run. */
interface Instance {
  readonly start: StartEvent;
  readonly events: (Input | TimerEvent)[];
}

/** An input that an external node handled differently than the reference node did, together with the earlier inputs. */
interface IncorrectResponse {
  readonly instance: Instance;
  readonly before: readonly Input[];
  readonly input: Input;
}

/** A datagram that a replayed node sent. */
interface SentDatagram {
  readonly at: number;
  /** Index of the destination node. */
  readonly to: number;
  readonly bytes: Uint8Array;
}

/**
 * A node's response to one input: the datagrams that it sent immediately, plus any rumors that it sent earlier and that
 * may still be in flight.
 */
interface NodeResponse {
  readonly sent: readonly SentDatagram[];
  readonly before: readonly SentDatagram[];
  /** The timers that fired since the previous input. */
  readonly timers: readonly TimerEvent[];
}

const addresses = new NodeAddresses();

/**
 * Builds a counterexample for a failing scenario. Errors from `runTrial` are propagated.
 *
 * @returns The counterexample, or undefined if every node responds like the reference node and no requirement is
 *   violated.
 */
export async function buildCounterexample(
  scenario: Scenario,
  options: TrialOptions & { readonly programStarter: ProgramStarter },
): Promise<Counterexample | undefined> {
  const instances: Instance[] = [];
  const lost: CounterexampleStep[] = [];
  const instanceOf = (name: string): Instance => instances.findLast(({ start }) => start.name === name) as Instance;
  let end: Parameters<CounterexampleBuilder['fromProgramFailure']> | undefined;
  const stepObserver: StepObserver = {
    add: (name, event) => {
      if (event.event === 'start') instances.push({ start: event, events: [] });
      else if (event.event !== 'peer') instanceOf(name).events.push(event);
    },
    // If a program fails while handling its start event, no instance has been recorded for it yet.
    fail: (name, event, error) =>
      void (end ??= [name, event.event === 'start' ? [] : instanceOf(name).events, event, error]),
  };
  let network: ScenarioRunner | undefined;
  const observers = [observeLosses(lost)];
  const failure = await runTrial(scenario, {
    ...options,
    stepObserver,
    observers,
    onOpen: (opened) => (network = opened),
  });
  const { assertion } = failure ?? {};
  const { violations = [] } = network ?? {};
  const asserted = assertion?.kind === 'conforms' ? assertion.requirement : undefined;
  const violation = violations.find(({ requirement }) => requirement === asserted) ?? violations[0];
  const builder = new CounterexampleBuilder(scenario, options.seed, options.programStarter, lost, violation);
  if (end !== undefined && assertion === undefined) return builder.fromProgramFailure(...end);
  // The reference node supports neither nodes that join later nor simple mode.
  const isComparable = addedNodes(scenario).length === 0 && !instances.some(({ start }) => start.simple);
  const mistakes = isComparable ? instances.flatMap((instance) => builder.findIncorrectResponse(instance) ?? []) : [];
  const [first] = mistakes.toSorted((a, b) => a.input.now - b.input.now);
  return first === undefined
    ? violation && builder.fromViolation(violation, instances)
    : builder.fromResponse(first, options.signal);
}

function isInput(event: ProgramEvent): event is Input {
  return event.event === 'datagram' || event.event === 'send';
}

/** Returns an observer that appends a step to `lost` for each rumor that a link drops. */
function observeLosses(lost: CounterexampleStep[]): RunObserverFactory {
  let last: Uint8Array;
  return (nodes) => ({
    sent: (_at, _from, _to, bytes) => void (last = bytes),
    onPacket: (at, from, to, kind, _bytes, delay) => {
      if (delay !== DROP || kind !== 'rumor') return;
      lost.push({ at, from: nodes.nameOf(from), to: nodes.nameOf(to), text: describePacket(last), kind: 'lost' });
    },
  });
}

/** Maximum number of evidence datagrams, inputs or timer events in a counterexample. The most recent ones are shown. */
const MAX_EVIDENCE_STEPS = 3;

class CounterexampleBuilder {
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
    private readonly lost: readonly CounterexampleStep[],
    private readonly violation: DetectedViolation | undefined,
  ) {
    this.names = nodeNames(scenario);
    this.links = linksOf(scenario);
  }

  findIncorrectResponse(instance: Instance): IncorrectResponse | undefined {
    if (this.violation !== undefined && this.names[this.violation.node] !== instance.start.name) return undefined;
    const inputs = instance.events.filter(isInput).filter(isDecodable);
    const differences = this.differences(instance, inputs);
    const at = inputs.findIndex((input, index) => this.isIncorrect(input, differences[index] as Difference));
    return at < 0 ? undefined : { instance, before: inputs.slice(0, at), input: inputs[at] as Input };
  }

  /**
   * Compares the external node's response to each input with the response of a built-in reference node. The reference
   * node publishes route rumors at the same times as the external node did.
   */
  private differences(instance: Instance, inputs: readonly Input[]): readonly Difference[] {
    const sent: SentDatagram[] = [];
    const own = this.replay(instance, inputs, sent);
    const { peers, now } = instance.start;
    // First send the reference node a Status that lists no rumors from it. Otherwise, the node might suspect that it
    // has reused rumor IDs and republish its messages.
    const first = peers
      .slice(0, 1)
      .map((from): Input => ({ event: 'datagram', now, from, data: COURSE_2018.datagrams.greeting }));
    const correct = this.replay(instance, [...first, ...inputs], [], sent).slice(first.length);
    return inputs.map((input, index) =>
      this.differenceOf(input, own[index] as NodeResponse, correct[index] as NodeResponse),
    );
  }

  /**
   * Compares the external node's response with the reference response. A missing Status is ignored because the node may
   * send it later, unless the node is known to violate requirement G5 (acknowledge every rumor with a Status).
   */
  private differenceOf(input: Input, own: NodeResponse, correct: NodeResponse): Difference {
    const difference = differenceOf(input, own, correct);
    const [wrong, missing] = difference;
    if (requirementOf(input, difference) !== 'G5' || this.violation?.requirement === 'G5') return difference;
    return [wrong, missing.filter(({ bytes }) => datagramKind(bytes) !== 'status')];
  }

  /**
   * Reports whether a difference is part of the known violation. If no violation is known, missing datagrams are
   * tolerated because they may be sent later, except for a rumor that a Status requested.
   */
  private isIncorrect(input: Input, [wrong, missing]: Difference): boolean {
    const { violation } = this;
    if (violation !== undefined)
      return wrong.length + missing.length > 0 && violation.evidence.some(({ at }) => at === input.now);
    const isAsked =
      requirementOf(input, [wrong, missing]) === 'G10' && missing.some(({ bytes }) => datagramKind(bytes) === 'rumor');
    return wrong.length > 0 || isAsked;
  }

  async fromResponse(
    { instance, before, input }: IncorrectResponse,
    signal: AbortSignal | undefined,
  ): Promise<Counterexample> {
    const differenceAfter = (inputs: readonly Input[]) =>
      this.differences(instance, [...inputs, input]).at(-1) as Difference;
    const shown = summarizeDifference(differenceAfter(before));
    const needed = await shrinkList(before, async (retained) => {
      // Yield to the event loop so that the signal can be aborted.
      await new Promise<void>((resolve) => EVENT_LOOP.soon(resolve));
      signal?.throwIfAborted();
      return summarizeDifference(differenceAfter(retained)) === shown;
    });
    const difference = differenceAfter(needed);
    const [wrong, missing] = difference;
    const { name } = instance.start;
    const at = input.now;
    const correct = this.describeResponse(at, name, [missing, wrong], 'correct');
    const isRepeated = ({ from, to, text }: CounterexampleStep): boolean =>
      correct.some((step) => step.from === from && step.to === to && step.text === text);
    const lost = this.lost.filter((step) => step.at < at && (step.to === name || isRepeated(step))).slice(-1);
    const given = [...needed, input].map((each) => this.describeInput(each, name));
    const timers = this.replay(instance, [...needed, input], []).flatMap((response) => response.timers);
    return this.assemble(formatRequirement(this.violation?.requirement ?? requirementOf(input, difference)), [
      ...[...this.describeLatest(timers, name), ...given, ...lost].toSorted((a, b) => a.at - b.at),
      ...this.describeResponse(at, name, [wrong, missing], 'wrong'),
      ...correct,
    ]);
  }

  /** Builds a counterexample from a violation's evidence, for violations that no single response explains. */
  fromViolation(
    { requirement, node, at, description, evidence }: DetectedViolation,
    instances: readonly Instance[],
  ): Counterexample {
    const name = this.names[node] as string;
    const datagrams = evidence.slice(-MAX_EVIDENCE_STEPS).map(({ at: sentAt, from, to, bytes }): CounterexampleStep => {
      const ends = { from: this.names[from] as string, to: this.names[to] as string };
      return {
        at: sentAt,
        ...ends,
        text: describePacket(bytes),
        kind: from === node && sentAt === at ? 'wrong' : 'given',
      };
    });
    const { events = [] } = instances.findLast(({ start }) => start.name === name && start.now <= at) ?? {};
    const timers = events.filter(({ event, now }) => event === 'timer' && now <= at);
    return this.assemble(formatRequirement(requirement), [
      // The sort is stable, so a timer precedes the datagrams that it caused.
      ...[...this.describeLatest(timers, name), ...datagrams].toSorted((a, b) => a.at - b.at),
      { at, from: name, text: description, kind: 'wrong' },
    ]);
  }

  /** Builds a counterexample for a program that exited or violated the stdio protocol while handling an event. */
  fromProgramFailure(
    name: string,
    before: readonly ProgramEvent[],
    event: ProgramEvent,
    { message }: Error,
  ): Counterexample {
    const given = this.describeLatest([...before, event], name);
    const text = splitFailureMessage(message).title.replace(`${name} `, '');
    const end: CounterexampleStep = { at: event.now, from: name, text, kind: 'wrong' };
    return this.assemble('A node must keep running and respond to every event as the stdio protocol requires.', [
      ...given,
      end,
    ]);
  }

  /**
   * Replays inputs to an isolated node and returns its response to each input.
   *
   * @param sent Receives every datagram that the node sends.
   * @param replaced The datagrams that the external node sent. If present, the reference node runs instead of the
   *   external node and issues route rumors at the same times.
   */
  private replay(
    instance: Instance,
    inputs: readonly Input[],
    sent: SentDatagram[],
    replaced?: readonly SentDatagram[],
  ): readonly NodeResponse[] {
    const { start } = instance;
    const own = this.names.indexOf(start.name);
    const { now: startedAt, ...startParameters } = start; // Time in the replay starts at 0 when the instance starts.
    const program = programForNode({ name: start.name }, this.scenario.programs) as ExternalProgram;
    let driver: StdioNodeDriver | undefined;
    const timers: TimerEvent[] = [];
    const onResponse = (event: ProgramEvent): void => {
      if (event.event === 'timer') timers.push({ ...event, now: event.now + startedAt });
    };
    const network = EmulatedEngine.open({
      mode: COURSE_MODE,
      links: this.links,
      nodes: this.names.map((name) => ({ name })),
      seed: this.seed,
      settings: { ...start.settings, ...BASELINE_SETTINGS, routeRumorInterval: 0 },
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
          const host = {
            addresses,
            format: COURSE_2018.datagrams,
            send,
            onResponse,
            onPrinted: () => {},
            onFailure: () => {},
          };
          return (driver = new StdioNodeDriver(this.pool.start(program), host, startParameters, peers));
        },
      }),
    });
    let early = inputs.length;
    const answers = inputs.map((input, index) => {
      advanceReplay(replaced ?? [], network, own, input.now - startedAt);
      if (replaced !== undefined && early === inputs.length && isOutOfOrder(input, network.node(own))) early = index;
      const before = sent.filter(
        ({ at, bytes }) => at > network.now - start.settings.ackTimeout && datagramKind(bytes) === 'rumor',
      );
      const { length } = sent;
      if (input.event === 'datagram')
        network.deliver(own, addresses.nodeOf(input.from) as number, input.data, input.data.length);
      else network.act(own, (node) => void (driver === undefined ? node.publish(input.text) : driver.send(input.text)));
      return { sent: sent.slice(length), before, timers: timers.splice(0) };
    });
    driver?.end();
    if (early >= inputs.length - 1) return answers;
    // Built-in nodes buffer out-of-order rumors, but other programs may discard them. Compute the remaining responses
    // as if that rumor had never arrived.
    return [
      ...answers.slice(0, early + 1),
      ...this.replay(instance, inputs.toSpliced(early, 1), [], replaced).slice(early),
    ];
  }

  private assemble(requirement: string, steps: readonly CounterexampleStep[]): Counterexample {
    const nodes = this.names.filter((name) => steps.some(({ from, to }) => from === name || to === name));
    return { nodes, steps, requirement };
  }

  /** Describes the most recent events of a node. The first step states how many earlier events are omitted. */
  private describeLatest(events: readonly ProgramEvent[], name: string): readonly CounterexampleStep[] {
    const omitted = events.length - MAX_EVIDENCE_STEPS;
    return events.slice(-MAX_EVIDENCE_STEPS).map((event, index) => {
      const step = this.describeInput(event, name);
      if (index > 0 || omitted <= 0) return step;
      return { ...step, text: `${step.text} (${formatCount(omitted, 'earlier event')} omitted)` };
    });
  }

  private describeInput(input: ProgramEvent, name: string): CounterexampleStep {
    const at = input.now;
    if (input.event === 'send') return { at, from: name, text: `publishes “${input.text}”`, kind: 'given' };
    if (input.event === 'timer')
      return { at, from: name, text: `timer “${truncateLine(input.timer)}” fires`, kind: 'given' };
    if (input.event !== 'datagram')
      return { at, from: name, text: `receives ${truncateLine(encodeEventLine(input).trimEnd())}`, kind: 'given' };
    const from = this.names[addresses.nodeOf(input.from) as number] as string;
    return { at, from, to: name, text: describePacket(input.data), kind: 'given' };
  }

  /**
   * Converts a node's response to counterexample steps. If the node sent nothing, the result is one step that lists the
   * packet kinds in the `other` response.
   */
  private describeResponse(
    at: number,
    from: string,
    [response, other]: Difference,
    kind: CounterexampleStep['kind'],
  ): CounterexampleStep[] {
    const kinds = new Set(other.map(({ bytes }) => datagramKind(bytes)));
    if (response.length === 0) return [{ at, from, text: `sends no ${[...kinds].join(' or ')}`, kind }];
    return response.map(({ to, bytes }) => ({
      at,
      from,
      to: this.names[to] as string,
      text: describePacket(bytes),
      kind,
    }));
  }
}

/**
 * Advances the replay to time `end`. Along the way, the reference node publishes a route rumor for each one in `sent`.
 */
function advanceReplay(sent: readonly SentDatagram[], network: EmulatedEngine, own: number, end: number): void {
  const runTo = (at: number): unknown => network.runUntil(() => false, at - network.now);
  for (const { at, bytes } of sent.filter((each) => each.at >= network.now && each.at <= end)) {
    const [rumor, node] = [rumorIn(bytes), network.node(own)];
    if (rumor?.kind !== 'routeRumor' || rumor.origin !== node.origin || rumor.id !== node.nextId(node.origin)) continue;
    runTo(at);
    network.act(own, () => node.issueRoute());
  }
  runTo(end);
}

/**
 * Reports whether an input can be decoded. Corrupted datagrams are excluded because programs may accept or drop them.
 */
function isDecodable(input: Input): boolean {
  return input.event !== 'datagram' || typeof decode(input.data, 'course') === 'object';
}

/**
 * The difference between two responses: the datagrams that should not have been sent, and the ones that are missing.
 */
type Difference = readonly [wrong: readonly SentDatagram[], missing: readonly SentDatagram[]];

/**
 * Compares a node's response with the reference response, ignoring behavior that the protocol leaves unspecified:
 *
 * - For a Status, only the first datagram to its sender is compared. More may follow, and other peers are chosen
 *   randomly.
 * - A node does not have to respond to a Status while a rumor to its sender is in flight. It may also resend that
 *   rumor.
 * - If the sender is missing rumors from several origins, the node may choose any of those origins.
 * - A node may always forward the datagram that it just received, and may forward a rumor to its sender.
 */
function differenceOf(input: Input, own: NodeResponse, correct: NodeResponse): Difference {
  const sender = input.event === 'datagram' ? addresses.nodeOf(input.from) : undefined;
  const isStatus = input.event === 'datagram' && datagramKind(input.data) === 'status';
  const relevantOf = (sent: readonly SentDatagram[]): readonly SentDatagram[] =>
    isStatus ? sent.filter(({ to }) => to === sender).slice(0, 1) : sent;
  const keyOf = ({ to, bytes }: SentDatagram): string =>
    `${to === sender && (isStatus || datagramKind(bytes) !== 'rumor')} ${canonicalizeDatagram(bytes)}`;
  const without = (some: readonly SentDatagram[], others: readonly SentDatagram[]): readonly SentDatagram[] => {
    const known = new Set(others.map(keyOf));
    return some.filter((each) => !known.has(keyOf(each)));
  };
  const inFlight = isStatus ? correct.before.filter(({ bytes }) => isMissingFromStatus(bytes, input.data)) : [];
  const [given, expected] = [relevantOf(own.sent), relevantOf([...correct.sent, ...inFlight])];
  const isAwaited = given.length === 0 && own.before.some(({ to }) => to === sender);
  const isInFlight = isAwaited || without(given, correct.before).length < given.length;
  const [origin, other] = [given, expected].map(([response]) => response && rumorIn(response.bytes)?.origin);
  const isOtherOrigin = origin !== undefined && other !== undefined && origin !== other;
  if (isStatus && (isInFlight || isOtherOrigin)) return [[], []];
  const forwarded = input.event === 'datagram' ? [{ at: input.now, to: Number.NaN, bytes: input.data }] : [];
  return [without(given, [...expected, ...forwarded]), without(expected, given)];
}

/** Summarizes the packets of a difference. Destinations are omitted because they may be chosen randomly. */
function summarizeDifference(difference: Difference): string {
  return difference.map((some) => some.map(({ bytes }) => describePacket(bytes)).join()).join('; ');
}

/** Reports whether a Status shows that its sender is missing the given rumor. */
function isMissingFromStatus(rumor: Uint8Array, status: Uint8Array): boolean {
  const [sent, versionVector] = [decode(rumor, 'course') as Rumor, statusOf(decode(status, 'course') as StatusPacket)];
  return (versionVector.want.find(({ identifier }) => identifier === sent.origin)?.nextId ?? 1) <= sent.id;
}

/** Reports whether the input is a rumor whose ID is higher than the next ID that the node expects. */
function isOutOfOrder(input: Input, node: Node): boolean {
  const rumor = input.event === 'datagram' ? rumorIn(input.data) : undefined;
  return rumor !== undefined && rumor.id > node.nextId(rumor.origin);
}

function rumorIn(bytes: Uint8Array): Rumor | undefined {
  const packet = decode(bytes, 'course');
  return typeof packet === 'object' && isRumor(packet) ? packet : undefined;
}

/** Returns the protocol requirement that an incorrect response violates. */
function requirementOf(input: Input, [wrong, missing]: Difference): TrafficRequirement {
  const hasStatus = (response: readonly SentDatagram[]): boolean =>
    response.some(({ bytes }) => datagramKind(bytes) === 'status');
  if (input.event === 'send') return 'G1';
  if (datagramKind(input.data) === 'status') return missing.length === 0 ? 'G14' : 'G10';
  return hasStatus(missing) && !hasStatus(wrong) ? 'G5' : 'G3';
}

function formatRequirement(requirement: TrafficRequirement): string {
  return `${requirement}: ${TRAFFIC_REQUIREMENTS[requirement]}`;
}

/** Describes a datagram briefly, for example `rumor n1 2 “b”` or `status: next ID n1 3`. */
function describePacket(bytes: Uint8Array): string {
  const packet = decode(bytes, 'course');
  if (typeof packet === 'string' || (!isRumor(packet) && !isStatusPacket(packet))) return describeDatagram(bytes);
  if (isRumor(packet)) return `rumor ${nodeNameOf(packet.origin)} ${packet.id} “${textOf(packet)}”`;
  const { want } = statusOf(packet);
  if (want.length === 0) return 'status: no rumors';
  const origins = new OriginFormatter(want.map(({ identifier }) => identifier));
  return `status: next ID ${want.map(({ identifier, nextId }) => `${origins.format(identifier)} ${nextId}`).join(', ')}`;
}

/** Protobuf fields with this number or higher are Peerster extensions. */
const FIRST_EXTENSION_FIELD = 16;

/**
 * Returns a canonical string for the fields of a datagram that are not extensions. Nested fields are sorted because
 * programs may encode fields and version vector entries in any order. The relay address of a simple message is omitted
 * because it differs between the programs being compared.
 */
function canonicalizeDatagram(bytes: Uint8Array): string {
  return explain(bytes, 'course').fields.map(describeField).join();
}

function describeField({ number, value }: ExplainedField): string {
  if (!('message' in value)) return `${number} ${JSON.stringify(value)}`;
  const standard = value.fields.filter(
    (field) => field.number < FIRST_EXTENSION_FIELD && field.name !== 'relay_peer_addr',
  );
  return `${number} {${standard.map(describeField).sort().join()}}`;
}
