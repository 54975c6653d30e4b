// Maps each RPC to the scope that a caller needs in order to invoke it.

import type { AccessScope } from './scope.js';

/** The scope that a method requires. A `public` method requires no credentials. */
type RequiredScope = AccessScope | 'public';

/**
 * Required scopes, by service and method name. A port with access control rejects methods that are missing from this
 * table, so every new method needs an explicit entry.
 */
const SCOPES_BY_SERVICE: Readonly<Record<string, Readonly<Record<string, RequiredScope>>>> = {
  'peerster.v1.NodeService': {
    GetNode: 'read',
    SendMessage: 'write',
    BatchSendMessages: 'write',
    GiveUpMessages: 'write',
    ListMessages: 'read',
    WatchRumors: 'read',
    AddPeer: 'write',
    RemovePeer: 'write',
    ListPeers: 'read',
    ListMembers: 'read',
    WatchMembers: 'read',
    Join: 'write',
    UpdateTags: 'write',
    ForceLeave: 'admin',
    SearchFiles: 'write', // Searching requires `write` because it sends packets to other nodes.
    CancelSearch: 'write',
    ListRoutes: 'read',
    AnnounceRoute: 'write',
    ShareFile: 'write', // Sharing a file by its path on the server requires `admin`.
    ListFiles: 'read',
    DownloadFile: 'write',
    ReadFile: 'read',
    CancelDownload: 'write',
    DeleteFile: 'write',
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
    MoveNode: 'write',
    AddFaults: 'write',
    HealFaults: 'write',
    ListFaults: 'read',
    RunTimeline: 'write',
    Advance: 'write',
    RunUntil: 'write',
    // Each call that a client's handler makes over this stream also requires the scope of its own method.
    RunEventLoop: 'write',
    SetSpeed: 'write',
    AwaitConverged: 'write', // Waiting requires `write` because it advances virtual time.
    WatchNetwork: 'read',
    Explain: 'read',
    ListRumors: 'read',
    GetRumor: 'read',
    ListOutputLines: 'read',
    ListNodeFailures: 'read',
    GetReport: 'read',
    GetReplay: 'read',
    GetFailureReport: 'read',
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

const SCOPES_BY_PATH: ReadonlyMap<string, RequiredScope> = new Map(
  Object.entries(SCOPES_BY_SERVICE).flatMap(([service, methods]) =>
    Object.entries(methods).map(([method, scope]): [string, RequiredScope] => [`/${service}/${method}`, scope]),
  ),
);

/** Returns the paths of a service's methods, in the form `/package.Service/Method`. */
export function listMethodPaths(service: string): readonly string[] {
  return Object.keys(SCOPES_BY_SERVICE[service] ?? {}).map((method) => `/${service}/${method}`);
}

/** Returns the scope that the method at `path` requires, or undefined if the method is unknown and must be rejected. */
export function getRequiredScope(path: string): RequiredScope | undefined {
  return SCOPES_BY_PATH.get(path);
}

/** Returns whether the method at `path` requires no credentials. */
export function isPublic(path: string): boolean {
  return getRequiredScope(path) === 'public';
}
