// The header of the node view: the node's name, health and properties.

import { Eye, Lock, LockOpen, Power } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { formatCount } from '../../text/format.js';
import { Badge } from '../ui/components.js';
import { ConfirmButton, CopyButton } from '../ui/controls.js';
import { formatDuration } from '../ui/text.js';
import { isVirtualAddress, type PanelProps } from './node-session.js';
import { ageOf, type Warning } from './status.js';

export function NodeHeader({ session, status, warnings }: PanelProps & { readonly warnings: readonly Warning[] }) {
  const { info, scope } = status;
  const { course, cluster, gossipAddress, uiAddress, encrypted, startTime, strategy, version } = info;
  const isLive = !session.isStale;
  return (
    <div class="node-header">
      <div class="node-title">
        <h1>
          <bdi>{session.name?.node ?? info.name}</bdi>
        </h1>
        {isLive ? (
          <Health warnings={warnings} />
        ) : (
          <Badge tone="bad">{session.isShutDown.value ? 'Stopped' : 'Not responding'}</Badge>
        )}
        {!session.canWrite && (
          <Badge icon={Eye}>{session.isLocked() ? 'Locked by the lesson' : 'Read-only access'}</Badge>
        )}
      </div>
      {session.name === undefined && isLive && (scope === '' || scope === 'admin') && (
        <ConfirmButton
          class="ghost"
          question="Shut down this node? This page cannot start it again."
          confirmLabel="Shut down"
          onCommand={() => session.shutDown()}
        >
          <Power /> Shut down
        </ConfirmButton>
      )}
      <dl class="node-properties">
        {!isVirtualAddress(gossipAddress) && <Address label="Gossip" address={gossipAddress} />}
        {uiAddress !== '' && <Address label="API" address={uiAddress} />}
        {cluster === '' ? (
          <Property label="Mode">{course ? 'Course' : 'Default'}</Property>
        ) : (
          <Property label="Cluster">
            <bdi>{cluster}</bdi>
          </Property>
        )}
        <Property label="Encryption">
          {encrypted ? <Lock /> : <LockOpen />} {encrypted ? 'On' : 'Off'}
        </Property>
        {strategy !== '' && <Property label="Strategy">{strategy}</Property>}
        <Property label={isLive ? 'Uptime' : 'Last known uptime'}>{formatDuration(ageOf(startTime, info))}</Property>
        {version !== '' && <Property label="Version">{version}</Property>}
      </dl>
    </div>
  );
}

function Health({ warnings }: { readonly warnings: readonly Warning[] }) {
  const [worst] = warnings;
  return (
    <span role="status">
      <Badge tone={worst?.tone ?? 'good'}>
        {worst === undefined ? 'Healthy' : worst.tone === 'bad' ? 'Unhealthy' : formatCount(warnings.length, 'warning')}
      </Badge>
    </span>
  );
}

function Property({ label, children }: { readonly label: string; readonly children: ComponentChildren }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
    </div>
  );
}

function Address({ label, address }: { readonly label: string; readonly address: string }) {
  return (
    <Property label={label}>
      {address}
      <CopyButton text={address} what={`the address ${address}`} isCompact />
    </Property>
  );
}
