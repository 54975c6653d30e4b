// The three packets that the node needs, in protobuf (docs/protocol.md, section W).

const utf8 = new TextEncoder();
const text = new TextDecoder();

export const encodeRumor = ({ origin, id, text: content }) =>
  message(2, [...bytes(1, utf8.encode(origin)), ...number(2, id), ...bytes(3, utf8.encode(content))]);

/** `nextIds`: by origin. */
export const encodeStatus = (nextIds) =>
  message(
    3,
    [...nextIds].flatMap(([origin, nextId]) => message(1, [...bytes(1, utf8.encode(origin)), ...number(2, nextId)])),
  );

/** Returns { rumor } or { nextIds }; neither for anything else. */
export function decode(datagram) {
  const [[kind, content]] = fieldsOf(datagram);
  if (kind === 2) {
    const fields = new Map(fieldsOf(content));
    return { rumor: { origin: text.decode(fields.get(1)), id: fields.get(2), text: text.decode(fields.get(3)) } };
  }
  if (kind !== 3) return {};
  const wants = fieldsOf(content).filter(([field]) => field === 1);
  return {
    nextIds: new Map(
      wants.map(([, want]) => new Map(fieldsOf(want))).map((want) => [text.decode(want.get(1)), want.get(2)]),
    ),
  };
}

const message = (field, content) => [...varint((field << 3) | 2), ...varint(content.length), ...content];
const bytes = (field, content) => message(field, content);
const number = (field, value) => [...varint(field << 3), ...varint(value)];

function varint(value) {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
}

/** The fields of a message, as [number, bytes or number]. */
function fieldsOf(datagram) {
  const fields = [];
  let at = 0;
  const read = () => {
    let [value, shift] = [0, 0];
    for (; datagram[at] >= 128; shift += 7) value += (datagram[at++] & 127) * 2 ** shift;
    return value + datagram[at++] * 2 ** shift;
  };
  while (at < datagram.length) {
    const tag = read();
    const value = read();
    if ((tag & 7) === 0) fields.push([tag >>> 3, value]);
    else fields.push([tag >>> 3, datagram.subarray(at, (at += value))]);
  }
  return fields;
}
