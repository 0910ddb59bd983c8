/** A required object is missing or corrupt. A remote repository's clone is then replaced. */
export class DamagedStoreError extends Error {
  override readonly name = "DamagedStoreError";
}
