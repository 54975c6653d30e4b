// Tests the rules by which the memory budget admits and evicts calls, without a transport.

import { expect, onTestFinished, test, vi } from 'vitest';
import { CallAccount, CallBudget, type CallClass } from '../../src/api/call-budget.js';

const BUDGET_BYTES = 1_000_000;

class TestAccount extends CallAccount {
  protected abort(): void {}
}

/** Returns a budget with a stopped clock. */
function createBudget() {
  const budget = new CallBudget(BUDGET_BYTES);
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => {
    now.mockRestore();
    for (const account of budget.accounts) account.close();
  });
  const open = (callClass: CallClass): CallAccount => {
    const account = new TestAccount(budget, { callClass, isReadOnly: false, connection: budget });
    account.tryOpen();
    return account;
  };
  /** Opens calls until the budget refuses one, and returns the others. */
  const fill = (callClass: CallClass): CallAccount[] => {
    const account = open(callClass);
    return account.isOpen ? [account, ...fill(callClass)] : [];
  };
  return { budget, now, open, fill };
}

test('a full budget accepts the small response of a call in progress', () => {
  const { budget, open } = createBudget();
  const send = open('publish');
  budget.usedBytes = BUDGET_BYTES;
  send.resize('responses', 100);
  expect(send.isOpen).toBe(true);
});

test('an idle server accepts a response that exceeds its budget', () => {
  const call = createBudget().open('brief');
  call.resize('responses', 2 * BUDGET_BYTES);
  expect(call.isOpen).toBe(true);
});

test.each([
  ['responses', true],
  ['requests', false],
] as const)('the %s of an open stream may use the reserve: %s', (part, mayUseReserve) => {
  const stream = createBudget().fill('bulk')[0] as CallAccount;
  stream.resize(part, 30_000);
  expect(stream.isOpen).toBe(mayUseReserve);
});

test('long polls give way to a small call, but not to a stream', () => {
  const { now, open, fill } = createBudget();
  for (const poll of fill('poll')) poll.isPolling = true;
  now.mockReturnValue(1_000);
  expect(open('bulk').isOpen).toBe(false);
  now.mockReturnValue(2_000);
  expect(open('brief').isOpen).toBe(true);
});

test('a stalled call that is evicted by its own charge leaves no charge behind', () => {
  const { budget, now, open } = createBudget();
  const call = open('brief');
  call.resize('requests', 400_000);
  now.mockReturnValue(1_000);
  call.resize('responses', 400_000);
  expect([budget.accounts.size, call.bytes]).toEqual([0, 0]);
  expect(budget.usedBytes).toBe(0);
});
