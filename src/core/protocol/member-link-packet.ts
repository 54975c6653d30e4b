// The packets that open, monitor and close member links (section J of docs/reference/extensions.md).

/** The values of `Handshake.type`. */
export const HandshakeType = {
  hello: 1,
  challenge: 2,
  request: 3,
  accept: 4,
  /** The sender has enough neighbors and suggests other members. */
  redirect: 5,
  nameInUse: 6,
  /** The sender is in the cluster, but does not run membership. */
  disabled: 7,
} as const;

/** The bits of `Handshake.flags`. */
export const HandshakeFlag = {
  /** The recipient is a configured peer of the sender. */
  fixed: 1,
  /** The sender has no other way to reach the recipient's part of the cluster, so it must not be redirected. */
  essential: 2,
  /** The sender has never had a member link. */
  joining: 4,
  /** In a refusal: the sender has the name itself, or has a member link to the node that has the name. */
  firsthand: 8,
  /** The request only asks which member is at an address. The reply has this flag too, and no member link is opened. */
  addressCheck: 16,
  /** In an address check from a neighbor: the recipient's advertised address does not lead to the recipient. */
  unreachable: 32,
  /** In the reply to an address check: the checked address belongs to the sender's machine. */
  local: 64,
} as const;

/**
 * One step of opening a member link. A hello, a challenge and a `disabled` reply have only a type and the two stamps.
 */
export interface Handshake {
  readonly kind: 'handshake';
  readonly type: number;
  /** A number that depends on the time and on the recipient's address, and that others cannot predict. */
  readonly stamp: number;
  /** The stamp of the packet that is being answered. A hello repeats its own stamp as padding. */
  readonly echo: number;
  readonly name: string;
  readonly epoch: string;
  /** The address that the sender advertises. */
  readonly address: string;
  readonly capabilities: number;
  readonly flags: number;
  /** Addresses of other members in a redirect, or the address of the member that has the name in a refusal. */
  readonly referrals: readonly string[];
  /** In an address check, the address to which the sender has sent it. */
  readonly recipientAddress: string;
  /** In a request to a neighbor that has stopped, the name of that neighbor. */
  readonly recipientName: string;
}

/** The values of `Keepalive.type`. A keepalive ping requests an immediate keepalive. */
export const KeepaliveType = { plain: 0, ping: 1, close: 2 } as const;

/**
 * Shows that a member link works in both directions, or closes it. The stamps are reduced modulo `SHORT_STAMP_RANGE`.
 */
export interface Keepalive {
  readonly kind: 'keepalive';
  readonly stamp: number;
  /** The latest stamp that the sender has received on this member link. */
  readonly echo: number;
  /** Hash of the sender's member table. */
  readonly hash: number;
  readonly type: number;
  /** The sender's clock in Unix milliseconds, or 0 if the keepalive omits it. */
  readonly time: number;
  /** Time since the echoed stamp arrived, in the unit of stamps. */
  readonly echoDelay: number;
}

export type MemberLinkPacket = Handshake | Keepalive;

/** The bounds of a handshake's stamps. Every stamp takes seven bytes, so a challenge is no larger than its hello. */
export const MIN_STAMP = 2 ** 42;
export const MAX_STAMP = 2 ** 49 - 1;

/** Number of distinct stamps in keepalives. Such a stamp takes at most three bytes. */
export const SHORT_STAMP_RANGE = 2 ** 21;

/** Maximum number of addresses in a redirect. */
export const MAX_REFERRALS = 3;

const NO_DETAILS = {
  name: '',
  epoch: '',
  address: '',
  capabilities: 0,
  flags: 0,
  referrals: [],
  recipientAddress: '',
  recipientName: '',
};

export function handshake(
  type: number,
  stamp: number,
  echo: number,
  details?: Partial<Pick<Handshake, keyof typeof NO_DETAILS>>,
): Handshake {
  return { kind: 'handshake', type, stamp, echo, ...NO_DETAILS, ...details };
}

export function keepalive(
  stamp: number,
  echo: number,
  hash: number,
  type: number = KeepaliveType.plain,
  time = 0,
  echoDelay = 0,
): Keepalive {
  return { kind: 'keepalive', stamp, echo, hash, type, time, echoDelay };
}

export function isMemberLinkPacket(packet: { readonly kind: string }): packet is MemberLinkPacket {
  return packet.kind === 'keepalive' || packet.kind === 'handshake';
}

/**
 * Returns the reply of a node that has no member link to the sender and will not open one. It is never the larger
 * packet.
 */
export function rejectMemberLink(packet: MemberLinkPacket): MemberLinkPacket | undefined {
  if (packet.kind === 'keepalive')
    return packet.type === KeepaliveType.close ? undefined : keepalive(0, packet.stamp, 0, KeepaliveType.close);
  return packet.type === HandshakeType.hello
    ? handshake(HandshakeType.disabled, packet.stamp, packet.stamp)
    : undefined;
}
