/** Formats an address as `host:port`, with brackets around an IPv6 host. The result for `NO_PEER` is empty. */
export function formatAddress({ host, port }: { readonly host: string; readonly port: number }): string {
  if (host === '' && port === 0) return '';
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
