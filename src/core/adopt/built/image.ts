import type { FieldGoal } from "./proof.ts";

/** An absent part is empty. */
export interface Image {
  readonly name: string;
  readonly tag: string;
  readonly digest: string;
}

/** The rendered and the live image, if the field is an image. */
export function imagesOf({
  change,
  rendered,
  live,
}: FieldGoal): { readonly from: Image; readonly to: Image } | undefined {
  return change.steps.at(-1) === "image" && typeof rendered === "string" && typeof live === "string"
    ? { from: parseImage(rendered), to: parseImage(live) }
    : undefined;
}

function parseImage(text: string): Image {
  const [tagged = "", digest = ""] = text.split("@");
  const colon = tagged.lastIndexOf(":");
  // A colon before the last slash belongs to the registry's port.
  return colon > tagged.lastIndexOf("/")
    ? { name: tagged.slice(0, colon), tag: tagged.slice(colon + 1), digest }
    : { name: tagged, tag: "", digest };
}
