/** Encoding and validation of form values. */
import { parseSize } from '@keelson/shared/model'
import type { Field, Values } from './field.ts'

/** The value of a `flag` field. */
export const flagValue = (isOn: boolean | undefined): string => (isOn ? 'yes' : '')

/** The entries of a `multi` or `lines` field. */
export const linesOf = (value = ''): string[] =>
  value
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean)

/** The entries of a comma- or space-separated list. */
export const listOf = (value = ''): string[] => value.split(/[\s,]+/).filter(Boolean)

/** The rows of a `rows` field, whose value is a JSON array. */
export const rowsOf = (value = ''): Values[] => JSON.parse(value || '[]')

const chosenFiles: File[] = []

/** The value of a `file` field: a handle for `fileOf`. */
export const fileValue = (file: File): string => String(chosenFiles.push(file))

/** The file of a `file` field. */
export const fileOf = (value = ''): File | undefined => chosenFiles[Number(value) - 1]

/** The values of an untouched form. */
export const initialValues = (fields: readonly Field[]): Values =>
  Object.fromEntries(fields.map(({ initial = '', name }) => [name, initial]))

/** Applies an edit. Choices among one tenant's resources, such as SSH keys, go with that tenant. */
export function changedValues(fields: readonly Field[], before: Values, changes: Values): Values {
  const { tenant = before.tenant } = changes
  const owned = tenant === before.tenant ? [] : fields.filter(({ isOwned }) => isOwned)
  return { ...before, ...initialValues(owned), ...changes }
}

/** Whether a field is part of the form with these values. */
export const isVisible = (field: Field, values: Values): boolean => field.when?.(values) ?? true

/** The values with those of hidden fields cleared. */
export function submittedValues(fields: readonly Field[], values: Values): Values {
  const submitted = { ...values }
  for (const field of fields) {
    const { columns, name } = field
    if (!isVisible(field, values)) {
      submitted[name] = ''
    } else if (columns) {
      submitted[name] = JSON.stringify(
        rowsOf(values[name]).map((row) => submittedValues(columns, row)),
      )
    }
  }

  return submitted
}

/** The errors that can be found without the coordinator, by field name. */
export function validateFields(fields: readonly Field[], values: Values): Values {
  const errors: Record<string, string> = {}
  for (const field of fields) {
    try {
      if (isVisible(field, values)) validateField(field, values[field.name] ?? '')
    } catch (error) {
      errors[field.name] = (error as Error).message
    }
  }

  return errors
}

function validateField({ columns, kind, label, required, validate }: Field, value: string): void {
  if (value.trim() === '') {
    if (required) throw new Error(`${label} is required`)
    return
  }

  if (kind === 'size') parseSize(value)

  if (kind === 'number' && !/^\d{1,15}$/.test(value.trim())) {
    throw new Error(`"${value}" is not a whole number`)
  }

  if (columns) {
    for (const [index, row] of rowsOf(value).entries()) {
      const [error] = Object.values(validateFields(columns, row))
      if (error) throw new Error(`Row ${index + 1}: ${error}`)
    }
  }

  validate?.(value)
}
