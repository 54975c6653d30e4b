/** Calls an API method with JSON over HTTP and returns the response. Throws if the server returns an error. */
export async function callApi<Result = unknown>(
  url: string,
  method: string,
  request: object,
  headers: Readonly<Record<string, string>> = {},
): Promise<Result> {
  const response = await fetch(`${url}peerster.${method.startsWith('Node') ? 'v1' : 'v1alpha'}.${method}`, {
    method: 'POST',
    // Disable keep-alive, because a slow client could reuse an idle connection just as the server closes it.
    headers: { 'content-type': 'application/json', connection: 'close', ...headers },
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
  return (await response.json()) as Result;
}
