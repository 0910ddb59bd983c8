import { z } from "zod";

/** What a message may refer to. A team sees a message only if it may see all of these. */
const schema = z.object({
  stack: z.string(),
  /** An object's id. */
  object: z.string(),
  commit: z.string(),
  cluster: z.string(),
  count: z.int(),
  /** A time or a duration, as it is shown. */
  time: z.string(),
  /** Of something that the message's stack declares or uses: a kind, namespace, file or setting. */
  name: z.string(),
  /** What another program or cluster has said about the message's stack. */
  quote: z.string(),
  /** A clause of Lockstep's that has no code. */
  detail: z.string(),
});
type Arguments = Readonly<z.output<typeof schema>>;

export function isArgument(name: string): boolean {
  return Object.hasOwn(schema.shape, name);
}

/** A message as it is stored. A later release may have other codes and arguments. */
export type StoredMessage = Partial<Arguments> & {
  readonly code: string;
  readonly parts?: readonly StoredMessage[];
};

function withParts(part: z.ZodType<StoredMessage>): z.ZodType<StoredMessage> {
  const parts = z.array(part).exactOptional();
  return z.looseObject({ code: z.string(), ...schema.exactPartial().shape, parts });
}

/** Other clusters write messages too, so their depth has a limit. */
export const messageSchema = withParts(withParts(withParts(withParts(z.never())))).meta({
  id: "message",
});

/** Gives each code its words. */
export type Wordings = Readonly<Record<string, (values: never) => string>>;

/** The arguments of one code. `parts` are messages, which arrive as their words. */
export type With<Name extends keyof Arguments | "parts"> = Pick<
  Arguments & { readonly parts: readonly string[] },
  Name
>;
