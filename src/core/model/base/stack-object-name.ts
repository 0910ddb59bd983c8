/** The name of a stack's state ConfigMap and Lease. */
export function stackObjectName(stack: string): string {
  return `lockstep-${stack}`;
}

/**
 * The name of the Secret that lists a stack's stored revisions. A stack's name has no dot, so this
 * cannot be the name of another stack's object.
 */
export function revisionIndexName(stack: string): string {
  return `${stackObjectName(stack)}.revisions`;
}

export function editsSecretName(stack: string): string {
  return `${stackObjectName(stack)}.edits`;
}

/** The name of the Secret with the sessions of an agent's page. */
export function sessionsSecretName(agent: string): string {
  return `lockstep.sessions.${agent}`;
}

/** Whether the name is that of any stack's revision index, one of its parts, or its withheld edits. */
export function isStoreSecretName(name: string): boolean {
  return /^lockstep-[a-z\d-]+\.(?:revisions(?:\.|$)|edits$)/.test(name);
}
