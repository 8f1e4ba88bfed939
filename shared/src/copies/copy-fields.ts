/** Builds one message of a copy from the table. */
import { COPY_MODES, COPY_RULES, type CopyMode, type CopyRow, type CopyRule } from './table.ts'

/** A message that has rows in the table. */
export type CopiedMessage = keyof typeof COPY_RULES

type FieldOf<M extends CopiedMessage> = keyof (typeof COPY_RULES)[M]
type Values<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** The defaults of dropped fields that cannot be absent. */
const DEFAULTS: Readonly<Record<string, unknown>> = { nodes: [], pinned: false, sourceSnapshot: '' }

/** The rule for one field. */
export function copyRule<M extends CopiedMessage>(
  message: M,
  field: FieldOf<M>,
  mode: CopyMode,
): CopyRule {
  return (COPY_RULES[message][field] as CopyRow)[COPY_MODES.indexOf(mode)]!
}

/**
 * Takes kept fields from `source` and renewed ones from `renewed`. The call does not compile if
 * the type of `source` has a field without a row.
 */
export function copyFields<M extends CopiedMessage, T extends object>(
  message: M,
  mode: CopyMode,
  source: T & NoInfer<Record<Exclude<keyof T, FieldOf<M>>, never>>,
  renewed: NoInfer<Values<T>> = {},
): T {
  const origins: Readonly<Record<CopyRule, object>> = {
    keep: source,
    renew: renewed,
    drop: DEFAULTS,
  }

  const copy: Record<string, unknown> = {}
  for (const field of Object.keys(COPY_RULES[message])) {
    const value: unknown = Reflect.get(origins[copyRule(message, field as FieldOf<M>, mode)], field)
    if (value !== undefined) copy[field] = value
  }

  return copy as T
}
