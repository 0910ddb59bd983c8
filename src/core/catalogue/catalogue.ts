import type { Integration } from "./schema/integration.ts";

/** The built-in integrations. Each feature compiles its own section, and lets a stack's configuration override it. */
export const CATALOGUE: readonly Integration[] = [];
