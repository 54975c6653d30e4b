import { useSignal } from '@preact/signals';
import type { Network } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from '../api/api.js';
import { linkTo } from '../route.js';
import { ConfirmButton } from '../ui/controls.js';
import { NewNetwork } from './new-network.js';

/** Lists the server's networks and displays a form for creating a new network. */
export function NetworkList({ api, networks }: { readonly api: Api; readonly networks: readonly Network[] }) {
  const deleted = useSignal<readonly string[]>([]);
  const remove = async (network: Network): Promise<void> => {
    await api.networks.deleteNetwork({ network: network.name });
    deleted.value = [...deleted.value, keyOf(network)];
  };
  const present = networks.filter((network) => !deleted.value.includes(keyOf(network)));
  return (
    <div class="start">
      <h1>Networks</h1>
      {present.length === 0 && <p>No networks yet. Create one below, and it will start immediately.</p>}
      <ul class="networks">
        {present.map((network) => (
          <li key={keyOf(network)}>
            <a href={linkTo(network.name)}>{network.name}</a>{' '}
            <span class="quiet">
              {network.nodeCount} nodes, {network.linkCount.toLocaleString('en')} links
            </span>{' '}
            <ConfirmButton
              question={`Delete ${network.name} and all its data?`}
              confirmLabel="Delete"
              onCommand={() => remove(network)}
            >
              Delete…
            </ConfirmButton>
          </li>
        ))}
      </ul>
      <NewNetwork api={api} />
    </div>
  );
}

/** Returns a unique key for a network. The key includes the creation time because names can be reused. */
function keyOf({ name, createTime }: Network): string {
  return `${createTime?.seconds}.${createTime?.nanos} ${name}`;
}
