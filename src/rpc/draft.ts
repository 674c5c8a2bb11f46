/** The input type of an encoder: a message in which every field is optional. Decoded messages are complete. */

/** A message to be encoded: absent and `null` fields are not written. */
export type Draft<T> = T extends Uint8Array
  ? Uint8Array
  : T extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : T extends object
      ? { readonly [Name in keyof T]?: Draft<T[Name]> | null | undefined }
      : T
