import { plainRenderer } from "../../../src/adapters/render/plain/renderer.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";

/** For tests that start no program. */
export const PLAIN_RENDERERS: readonly Renderer[] = [
  plainRenderer({ sops: { decrypt: async () => undefined } }),
];
