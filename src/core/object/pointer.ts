import { escapePathComponent, unescapePathComponent } from "fast-json-patch";
import type { Step } from "./json.ts";

/** The JSON pointer of a list of keys and indexes. */
export function pointerOf(steps: readonly Step[]): string {
  return steps.map((step) => `/${escapePathComponent(String(step))}`).join("");
}

/** The segments of a pointer or path pattern as written, with `~0` and `~1` left in place. */
export function escapedSegments(pointer: string): readonly string[] {
  return pointer.split("/").slice(1);
}

/** The steps of a JSON pointer; text that is none is one step. @see https://www.rfc-editor.org/rfc/rfc6901#section-4 */
export function pointerSegments(pointer: string): readonly string[] {
  if (pointer === "") return [];
  return (pointer.startsWith("/") ? pointer.slice(1) : pointer)
    .split("/")
    .map((segment) => unescapePathComponent(segment));
}

/** Names that need no brackets. */
const PLAIN = /^[A-Za-z_$][\w$-]*$/;
/** Characters that would let a name in brackets look like another one. */
const AMBIGUOUS = /[\s[\]"=,]/;

/**
 * A path of a drift as people read it: `metadata.labels[lockstep.dev/stack]`,
 * `spec.template.spec.containers[name=web].image`. Machines get the pointer itself.
 */
export function readablePath(pointer: string): string {
  return pointerSegments(pointer).map(segmentText).join("").replace(/^\./, "");
}

/** An item of a list brings its brackets along. */
function segmentText(segment: string): string {
  if (PLAIN.test(segment)) return `.${segment}`;
  if (segment.startsWith("[")) return segment;
  const isAmbiguous = segment === "" || AMBIGUOUS.test(segment);
  return `[${isAmbiguous ? JSON.stringify(segment) : segment}]`;
}
