/** A hook that holds a form's input, validates it and submits it as a dry run. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import {
  changedValues,
  type Field,
  initialValues,
  isVisible,
  submittedValues,
  type Values,
  validateFields,
} from '../forms/index.ts'
import type { Action, Managed, Outcome } from './action.ts'
import { runAll } from './outcomes.ts'

const DEBOUNCE_MS = 250
/** A refusal may pass, for example once an image is ready or a VM has stopped. */
const RETRY_MS = 3_000

interface DryRun<Row> {
  readonly values: Values
  readonly outcomes: readonly Outcome<Row>[]
  /** The CLI commands for the rows that passed. */
  readonly command: string
}

export interface FormState<Row> {
  readonly fields: readonly Field[]
  readonly values: Values
  /** Undefined while it runs, or while a field is invalid. */
  readonly dryRun: DryRun<Row> | undefined
  /** Fields that are missing or wrong, touched or not. */
  readonly invalid: readonly Field[]
  /** The errors to show at the fields. */
  readonly errors: Values
  readonly change: (changes: Values) => void
  readonly touch: (...names: readonly string[]) => void
}

/** Runs a dry run whenever the input is valid, unless `isPaused`. */
export function useFormState<Row extends Managed>(
  action: Action<Row>,
  rows: readonly Row[],
  isPaused: boolean,
): FormState<Row> {
  const [fields] = useState(() => action.fieldsOf?.(rows) ?? [])
  const [values, setValues] = useState<Values>(() => ({
    tenant: rows[0]?.meta.tenant ?? '',
    ...initialValues(fields),
    ...action.preset,
  }))

  const [touched, setTouched] = useState<ReadonlySet<string>>(new Set())
  const submitted = useMemo(() => submittedValues(fields, values), [fields, values])
  const found = validateFields(fields, values)
  const dryRun = useDryRun(action, rows, submitted, isPaused || Object.keys(found).length > 0)

  const errors = Object.fromEntries(Object.entries(found).filter(([name]) => touched.has(name)))
  const refusal = rows.length === 1 && dryRun?.outcomes.find(({ isWell }) => !isWell)
  const blamed =
    refusal &&
    fields.find((field) => isVisible(field, values) && field.errorPattern?.test(refusal.words))
  if (refusal && blamed) {
    errors[blamed.name] = [refusal.words.replace(/^spec\.\S+: /, ''), ...refusal.lines].join('; ')
  }

  return {
    fields,
    values,
    dryRun,
    errors,
    invalid: fields.filter(({ name }) => found[name] ?? errors[name]),
    change: (changes) => setValues((before) => changedValues(fields, before, changes)),
    touch: (...names) => setTouched((before) => new Set([...before, ...names])),
  }
}

function useDryRun<Row extends Managed>(
  action: Action<Row>,
  rows: readonly Row[],
  values: Values,
  isPaused: boolean,
): DryRun<Row> | undefined {
  const [last, setLast] = useState<DryRun<Row>>()
  useEffect(() => {
    if (isPaused) return undefined

    const abort = new AbortController()

    const check = async (): Promise<void> => {
      const outcomes = await runAll(action, rows, values, true, { signal: abort.signal })
      if (abort.signal.aborted) return

      // Some of the commands would do something else than the form.
      const commands = outcomes.flatMap((outcome) => outcome.commands)
      setLast({ values, outcomes, command: commands.includes('') ? '' : commands.join('\n') })
      if (rows.length === 1 && !outcomes[0]?.isWell) timer = setTimeout(check, RETRY_MS)
    }

    let timer = setTimeout(check, last ? DEBOUNCE_MS : 0)

    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [action, rows, values, isPaused])

  return last?.values === values ? last : undefined
}
