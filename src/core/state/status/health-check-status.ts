import { z } from "zod";

/** An entry of `gates.healthChecks` that is not met. */
export const healthCheckSchema = z.object({
  /** An object's id, or `stack <name>`. */
  target: z.string(),
  message: z.string(),
  /** False if it has failed, or has not passed within the progress deadline. */
  isProgressing: z.boolean(),
});
export type HealthCheckStatus = Readonly<z.infer<typeof healthCheckSchema>>;
