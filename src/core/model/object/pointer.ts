import { escapePathComponent, unescapePathComponent } from "fast-json-patch";
import type { PathSegment } from "./json.ts";

/** The JSON pointer of a list of keys and indexes. */
export function pointerOf(steps: readonly PathSegment[]): string {
  return steps.map((step) => `/${escapePathComponent(String(step))}`).join("");
}

/** The segments of a pointer or path pattern as written, with `~0` and `~1` left in place. */
export function escapedSegments(pointer: string): readonly string[] {
  return pointer.split("/").slice(1);
}

/**
 * The unescaped segments of a JSON pointer. The leading slash is optional.
 * @see https://www.rfc-editor.org/rfc/rfc6901#section-4
 */
export function pointerSegments(pointer: string): readonly string[] {
  if (pointer === "") return [];
  return (pointer.startsWith("/") ? pointer.slice(1) : pointer)
    .split("/")
    .map((segment) => unescapePathComponent(segment));
}

/** Names that need no brackets. */
const PLAIN_NAME = /^[A-Za-z_$][\w$-]*$/;
/** Characters that would make a bracketed name ambiguous. */
const AMBIGUOUS = /[\s[\]"=,]/;

/**
 * Formats a drift's pointer for display: `metadata.labels[lockstep.dev/stack]` or
 * `spec.template.spec.containers[name=web].image`. JSON output uses the pointer itself.
 */
export function readablePath(pointer: string): string {
  return pointerSegments(pointer).map(segmentText).join("").replace(/^\./, "");
}

/** Formats one segment of a pointer. A list item's segment already has brackets: `[name=web]`. */
function segmentText(segment: string): string {
  if (PLAIN_NAME.test(segment)) return `.${segment}`;
  if (segment.startsWith("[")) return segment;
  const isAmbiguous = segment === "" || AMBIGUOUS.test(segment);
  return `[${isAmbiguous ? JSON.stringify(segment) : segment}]`;
}
