// The paths of the status page that commands and messages link to as well.

export function stackPath(name: string, tab?: string): string {
  // `encodeURIComponent` throws on a lone surrogate.
  const path = `/stacks/${encodeURIComponent(name.toWellFormed())}`;
  return tab === undefined ? path : `${path}?tab=${tab}`;
}

export function objectPath(stack: string, id: string): string {
  return `${stackPath(stack)}/object?${new URLSearchParams({ id }).toString()}`;
}

/** The log of all pods of an object. */
export function objectLogPath(
  stack: string,
  id: string,
  choice: Readonly<Record<string, string>> = {},
): string {
  return `${stackPath(stack)}/log?${new URLSearchParams({ id, ...choice }).toString()}`;
}
