/** Rewrites the coordinator's advice, which names CLI flags, for the form that shows it. */
import type { Field } from '../forms/index.ts'

/** Replaces each flag that has a field by its label. A whole command stays as it is. */
export function withFieldLabels(text: string, fields: readonly Field[]): string {
  return text.replace(/\bkeelson .*|--([a-z-]+)/g, (match, flag?: string) => {
    const field = flag && fields.find((one) => (one.flag ?? one.name) === flag)
    return field ? `"${field.label}"` : match
  })
}
