// Keeps a URL from opening a network that only has the same name as the network for which the URL was made.

import { Trash2 } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { Network } from '../gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from './api/api.js';
import { instanceOf, linkToNetwork, NETWORK_LIST_FRAGMENT, redirect } from './route.js';
import { EmptyState, LoadingState } from './ui/components.js';
import { usePoll } from './ui/hooks.js';

const POLL_INTERVAL_MS = 1_000;

interface SameNetworkProps {
  readonly api: Api;
  readonly name: string;
  /** The instance in the URL. If undefined, the page redirects to the URL of the network that has the name now. */
  readonly instance: string | undefined;
  readonly children: ComponentChildren;
}

/** Displays its children unless another network has taken the name. The children report all failures to connect. */
export function SameNetwork({ api, name, instance, children }: SameNetworkProps) {
  const find = (signal: AbortSignal): Promise<{ readonly network?: Network | undefined }> =>
    api.networks.listNetworks({ network: name }, { signal }).then(
      ({ networks: [network] }) => ({ network }),
      () => response.value ?? {},
    );
  const { response } = usePoll(find, POLL_INTERVAL_MS, name);
  const network = response.value?.network;
  const link = network && linkToNetwork(network);
  const isRedirecting = link !== undefined && instance === undefined;
  useLayoutEffect(() => void (isRedirecting && redirect(link)), [isRedirecting, link]);
  if (response.value === undefined || isRedirecting) return <LoadingState>Loading the network…</LoadingState>;
  if (network === undefined || instanceOf(network) === instance) return children;
  return (
    <EmptyState
      icon={Trash2}
      title="This network was deleted"
      actions={
        <>
          <a class="button primary" href={linkToNetwork(network)}>
            Open the new network
          </a>
          <a class="button" href={NETWORK_LIST_FRAGMENT}>
            Show the networks
          </a>
        </>
      }
    >
      A different network is now named <bdi>{name}</bdi>.
    </EmptyState>
  );
}
