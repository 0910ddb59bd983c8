import { inspect } from "node:util";
import { ForgeError } from "../../../src/core/model/base/errors.ts";

/**
 * Returns the error of a call, after checking that neither it nor its causes contain the secret.
 */
export async function forgeErrorOf(call: Promise<unknown>, secret: string): Promise<ForgeError> {
  try {
    await call;
  } catch (error) {
    const errorDump = inspect(error, { depth: 20, showHidden: true });
    if (errorDump.includes(secret)) {
      throw new Error("the error contains the secret", { cause: error });
    }
    if (error instanceof ForgeError) return error;
    throw error;
  }
  throw new Error("the call did not fail");
}
