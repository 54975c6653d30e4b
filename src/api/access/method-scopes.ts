import type { AccessScope } from './scope.js';

/** The scope that a method needs. `public`: none, not even credentials. */
type NeededScope = AccessScope | 'public';

/** Every method that can be called remotely. One that is not here is refused: a new method needs a decision. */
const SERVICES: Readonly<Record<string, Readonly<Record<string, NeededScope>>>> = {
  'peerster.v1.NodeService': {
    GetNode: 'read',
    SendMessage: 'write',
    ListMessages: 'read',
    WatchRumors: 'read',
    AddPeer: 'write',
    RemovePeer: 'write',
    ListPeers: 'read',
    SearchFiles: 'write', // it asks other nodes
    CancelSearch: 'write',
    ListRoutes: 'read',
    AnnounceRoute: 'write',
    ShareFile: 'write', // a path of the machine needs `admin`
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
    CreateNetwork: 'write', // programs and strategies of the caller need `admin`
    ListNetworks: 'read',
    GetNetwork: 'read',
    DeleteNetwork: 'write',
    ListNodes: 'read',
    ListLinks: 'read',
    AddNodes: 'write', // programs of the caller need `admin`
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
    AwaitConverged: 'write', // it lets virtual time pass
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
  // Probes have no credentials. A watch stays open, so that strangers could take all connections by it.
  'grpc.health.v1.Health': { Check: 'public', List: 'public', Watch: 'read' },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: 'read' },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: 'read' },
};

const BY_PATH: ReadonlyMap<string, NeededScope> = new Map(
  Object.entries(SERVICES).flatMap(([service, methods]) =>
    Object.entries(methods).map(([method, scope]): [string, NeededScope] => [`/${service}/${method}`, scope]),
  ),
);

/** The paths of a service's methods, as `/package.Service/Method`. */
export function methodPaths(service: string): readonly string[] {
  return Object.keys(SERVICES[service] ?? {}).map((method) => `/${service}/${method}`);
}

/** The scope that a method needs, by its path `/package.Service/Method`. Undefined: nobody has decided that, so nobody may call it. */
export function neededScope(path: string): NeededScope | undefined {
  return BY_PATH.get(path);
}
