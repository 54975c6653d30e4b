// The membership at the displayed time, which the graph, the legend and the panel share.

import { computed } from '@preact/signals';
import { MemberChangeReason as Reason } from '../../../gen/web/peerster/v1/node_pb.js';
import { type ListedState, type Listing, MemberView } from '../model/member-views.js';
import type { NetworkModel } from '../model/network-model.js';
import { describeAgreement, type Finding, measureAgreement } from './agreement.js';

/** A member as one node lists it. */
export interface ListedMember extends Listing {
  readonly state: ListedState;
}

/** Derives the displayed membership from a model. Reading a property subscribes a component to the model. */
export class ClusterState {
  /** The replayed time, or undefined in live mode, so that the passage of time alone causes no work. */
  private readonly replayedTime = computed(() => {
    const { isLive, isPastLimit, now } = this.model;
    return isLive && !isPastLimit ? undefined : now;
  });
  /** A new object for each version of the model, because the current views change in place. */
  private readonly displayed = computed(() => {
    const { members, changes, version } = this.model;
    void version.value;
    const time = this.replayedTime.value;
    if (time === undefined) return { views: members.views, states: changes.states };
    return { views: members.at(time), states: changes.at(time).states };
  });
  private readonly described = computed(() => {
    const { model } = this;
    const { views, states } = this.displayed.value;
    return describeAgreement(measureAgreement(model, views, states), (node) => model.nodes.nameOf(node));
  });

  constructor(private readonly model: NetworkModel) {}

  /** Whether the nodes keep member lists. */
  get isEnabled(): boolean {
    return this.model.info.value?.membership === true;
  }

  /** Indexes of the nodes through which the other nodes join. */
  get seedNodes(): readonly number[] {
    const { info, nodes } = this.model;
    return info.value?.join.flatMap((name) => nodes.find(name) ?? []) ?? [];
  }

  /** Sentences that summarize the member lists, most important first. */
  get findings(): readonly Finding[] {
    return this.described.value;
  }

  isLoaded(observer: number): boolean {
    return this.displayed.value.views[observer]?.isLoaded === true;
  }

  /** Returns the other nodes as `observer` lists them, or undefined if it has no list because it has stopped. */
  membersOf(observer: number | undefined): readonly ListedMember[] | undefined {
    if (!this.isEnabled || observer === undefined) return undefined;
    const { views, states } = this.displayed.value;
    if (states[observer] !== 'up' && states[observer] !== 'paused') return undefined;
    const view = views[observer] ?? new MemberView();
    return states.flatMap((actual, member) => {
      const listed = { ...view.get(member), state: view.stateOf(member) };
      const isUnknown = listed.reason === Reason.UNSPECIFIED && !view.isLoaded;
      return member === observer || isUnknown || (actual === 'removed' && listed.state === 'unlisted') ? [] : listed;
    });
  }
}
