import { type RenderedFile, withTexts } from "../../../core/manifests/render/rendered-file.ts";

/** The start of a build's output that no template makes. A run that only finds random parts leaves it out. */
export interface FixedPart {
  /** The argument that prints it. */
  readonly flag: string;
  lengthIn(output: Buffer): number;
}

export interface BuildOutput extends RenderedFile {
  /** The `FixedPart`, which the other texts lack. */
  readonly fixedText?: string;
}

function withoutFixedPart(output: Buffer, fixedPart: FixedPart | undefined): Buffer {
  return output.subarray(fixedPart?.lengthIn(output));
}

/** An output that equals the first shares its string, because outputs can be large. */
export function toBuildOutput(
  path: string,
  [whole = Buffer.alloc(0), ...repeated]: readonly Buffer[],
  fixedPart: FixedPart | undefined,
): BuildOutput {
  const first = withoutFixedPart(whole, fixedPart);
  const text = String(first);
  const pinnedTexts = repeated
    .map((each) => withoutFixedPart(each, fixedPart))
    .map((each) => (each.equals(first) ? text : String(each)));
  return {
    ...withTexts({ path, text }, [text, ...pinnedTexts]),
    ...(fixedPart && { fixedText: whole.toString("utf8", 0, whole.length - first.length) }),
  };
}
