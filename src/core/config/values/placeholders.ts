/** The names by which an entry of `children.gates` can refer to the child that gets it. */
export type ChildNames = Readonly<Record<"stack" | "namespace" | "name", string>>;

/** Replaces `{stack}`, `{namespace}` and `{name}`. None of them is a valid selector in PromQL. */
export function fillPlaceholders(template: string, names: ChildNames): string {
  return template
    .replaceAll("{stack}", names.stack)
    .replaceAll("{namespace}", names.namespace)
    .replaceAll("{name}", names.name);
}
