// The table of the scope that each RPC requires.

import type { AccessScope } from './scope.js';

/** The scope that a method requires. A `public` method requires no credentials. */
type NeededScope = AccessScope | 'public';

/**
 * Required scopes, by service and method name. A port with access control rejects methods that are missing from this
 * table, so every new method needs an explicit entry.
 */
const SERVICES: Readonly<Record<string, Readonly<Record<string, NeededScope>>>> = {
  'peerster.v1.NodeService': {
    GetNode: 'read',
    SendMessage: 'write',
    ListMessages: 'read',
    WatchRumors: 'read',
    AddPeer: 'write',
    RemovePeer: 'write',
    ListPeers: 'read',
    SearchFiles: 'write', // A search sends packets to other nodes.
    CancelSearch: 'write',
    ListRoutes: 'read',
    AnnounceRoute: 'write',
    ShareFile: 'write', // Sharing a file by its path on the server requires `admin`.
    ListFiles: 'read',
    DownloadFile: 'write',
    ReadFile: 'read',
    CancelDownload: 'write',
    GetVersionVector: 'read',
    AwaitRumors: 'read',
    WatchEvents: 'read',
    Shutdown: 'admin',
  },
  'peerster.v1alpha.NetworkService': {
    CreateNetwork: 'write', // Running external programs or custom strategies requires `admin`.
    ListNetworks: 'read',
    GetNetwork: 'read',
    DeleteNetwork: 'write',
    ListNodes: 'read',
    ListLinks: 'read',
    AddNodes: 'write', // Running external programs requires `admin`.
    RemoveNodes: 'write',
    CrashNodes: 'write',
    RestartNodes: 'write',
    PauseNodes: 'write',
    ResumeNodes: 'write',
    AddLinks: 'write',
    RemoveLinks: 'write',
    AddFaults: 'write',
    HealFaults: 'write',
    ListFaults: 'read',
    RunTimeline: 'write',
    Advance: 'write',
    RunUntil: 'write',
    SetSpeed: 'write',
    AwaitConverged: 'write', // This method advances virtual time.
    WatchNetwork: 'read',
    Explain: 'read',
    ListRumors: 'read',
    GetRumor: 'read',
    ListOutputLines: 'read',
    GetReport: 'read',
    GetReplay: 'read',
  },
  'peerster.v1alpha.AttachmentService': {
    Attach: 'admin',
    UpdateAttachment: 'admin',
    SetNodeState: 'admin',
    WatchDatagrams: 'admin',
    Detach: 'admin',
  },
  // Health probes have no credentials. Watch requires credentials because anonymous clients could otherwise exhaust the
  // connection limit with open streams.
  'grpc.health.v1.Health': { Check: 'public', List: 'public', Watch: 'read' },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: 'read' },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: 'read' },
};

const BY_PATH: ReadonlyMap<string, NeededScope> = new Map(
  Object.entries(SERVICES).flatMap(([service, methods]) =>
    Object.entries(methods).map(([method, scope]): [string, NeededScope] => [`/${service}/${method}`, scope]),
  ),
);

/** Returns the paths of a service's methods, in the form `/package.Service/Method`. */
export function methodPaths(service: string): readonly string[] {
  return Object.keys(SERVICES[service] ?? {}).map((method) => `/${service}/${method}`);
}

/** Returns the scope that the method at `path` requires, or undefined if the method is unknown and must be rejected. */
export function neededScope(path: string): NeededScope | undefined {
  return BY_PATH.get(path);
}
