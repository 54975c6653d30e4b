import { describe, expect, test } from 'vitest';
import { chooseObservedAddress } from '../../../src/node/udp/address-monitor.js';
import { parseAddress } from '../../../src/system/address.js';

const BRIDGE = '172.17.0.2:5000';
const HOST = '10.0.0.7:5000';
const MAPPED = '10.0.0.7:6000';

describe('chooseObservedAddress', () => {
  test.each([
    ['accepts the report of the only neighbor', BRIDGE, [HOST], 1, HOST],
    ['ignores a minority of the neighbors', BRIDGE, [HOST], 2, undefined],
    ['replaces a loopback address although local neighbors reach it', '127.0.1.1:5000', [HOST], 3, HOST],
    ['ignores a translated port that one neighbor observes', BRIDGE, [MAPPED], 1, undefined],
    ['accepts a translated port on which the neighbors agree', BRIDGE, [MAPPED, MAPPED], 3, MAPPED],
    ['ignores neighbors that disagree', BRIDGE, [HOST, MAPPED], 2, undefined],
    ['accepts an IPv6 address', '[::1]:5000', ['[fd00::7]:5000'], 1, '[fd00::7]:5000'],
    ['never chooses a loopback address', BRIDGE, ['127.0.0.1:5000'], 1, undefined],
    ['never chooses a host name', BRIDGE, ['example.org:5000'], 1, undefined],
  ])('%s', (_, published, observed, neighborCount, expected) => {
    const bound = parseAddress('[::]:5000', 'bind');
    expect(chooseObservedAddress({ observed, neighborCount }, parseAddress(published, 'bind'), bound)).toBe(expected);
  });
});
