/** The name of a stack's state ConfigMap and Lease. */
export function stackObjectName(stack: string): string {
  return `lockstep-${stack}`;
}
