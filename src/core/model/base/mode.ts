export const MODES = ["enforce", "observe", "create-only", "off"] as const;

/**
 * How Lockstep treats an object, a kind or a stack.
 *
 * - `enforce`: keeps it in sync with Git.
 * - `observe`: reports what it would do, and writes nothing.
 * - `create-only`: creates it if it is missing, and never updates it.
 * - `off`: neither writes it nor checks it for drift.
 */
export type Mode = (typeof MODES)[number];

export function isMode(text: string): text is Mode {
  return MODES.some((mode) => mode === text);
}

/** From the mode that writes least to the one that writes most. */
const MODE_ORDER: readonly Mode[] = ["off", "observe", "create-only", "enforce"];

export function weakerOf(a: Mode, b: Mode): Mode {
  return MODE_ORDER.indexOf(a) < MODE_ORDER.indexOf(b) ? a : b;
}
