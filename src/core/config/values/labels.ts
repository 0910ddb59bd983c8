const NAME = /^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$/;
const PREFIX = /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/;

/** The labels that select an installed agent's objects. */
export const OWN_LABELS = ["app.kubernetes.io/name", "app.kubernetes.io/instance"] as const;

/** Whether the text is a valid key of a label or an annotation. */
export function isLabelKey(text: string): boolean {
  const parts = text.split("/");
  const [prefix, name] = parts.length === 2 ? parts : [undefined, text];
  return NAME.test(name ?? "") && (prefix === undefined || PREFIX.test(prefix));
}

export function isLabelValue(text: string): boolean {
  return text === "" || NAME.test(text);
}
