/** An action on one thing or many: first what the coordinator says to it, then the deed. */
import { useEffect, useState } from 'preact/hooks'
import { askAgain, type Named } from '../data/index.ts'
import { many } from '../format.ts'
import { Dialog, State } from '../parts/index.ts'
import { hrefOf } from '../words.ts'
import type { Action, Outcome, Values } from './action.ts'
import { Fields } from './fields.tsx'
import { runAll } from './outcomes.ts'

/** Whoever types has not finished before. */
const TYPING_MS = 250
/** Nobody reads more. */
const MOST_LINES = 40

interface ActionDialogProps<Row extends Named> {
  readonly action: Action<Row>
  readonly rows: readonly Row[]
  /** "volume". */
  readonly noun: string
  /** Told whether it was done. */
  readonly onClose: (isDone: boolean) => void
}

export function ActionDialog<Row extends Named>(props: ActionDialogProps<Row>) {
  const { action, noun, rows } = props
  // What is shown and confirmed stays what it was, also when the list behind it changes.
  const [things] = useState(rows)
  const [fields] = useState(() => action.fieldsOf?.(rows) ?? [])
  const [values, setValues] = useState<Values>(() =>
    Object.fromEntries(fields.map(({ initial, name }) => [name, initial ?? ''])),
  )
  const [confirmed, setConfirmed] = useState('')
  const [isDoing, setDoing] = useState(false)
  const [done, setDone] = useState<readonly Outcome<Row>[]>()
  const checked = useChecked(action, things, values)
  const onClose = () => props.onClose(done !== undefined)

  const about = things.length === 1 ? (things[0]?.meta.name ?? '') : many(things.length, noun)
  const title = `${action.title} ${about}`.trim()
  const possible = checked?.filter(({ isWell }) => isWell).map(({ row }) => row) ?? []
  const word = things.length === 1 ? (things[0]?.meta.name ?? '') : String(possible.length)
  const hindrance = !checked
    ? 'Waiting for the dry run.'
    : possible.length === 0
      ? 'The dry run failed.'
      : action.loses && confirmed.trim() !== word
        ? `Type ${word} to confirm the data loss.`
        : undefined
  const act = async () => {
    if (hindrance !== undefined || isDoing) return
    setDoing(true)
    const signal = new AbortController().signal
    setDone(await runAll(action, possible, values, { dryRun: false, signal }))
    askAgain()
  }
  const isMade = done?.every(({ isWell }) => isWell) && action.makes
  const made = isMade ? hrefOf(isMade(values)) : undefined
  return (
    <Dialog kind="deed" label={title} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          void (done ? onClose() : act())
        }}
      >
        <h2>{title}</h2>
        {!done && fields.length > 0 && <Fields of={fields} values={values} onValues={setValues} />}
        <div aria-live="polite">
          {done ? (
            <Outcomes of={done} well={action.done} />
          ) : checked ? (
            <Outcomes of={checked} well="possible" />
          ) : (
            <p class="wait">Running a dry run…</p>
          )}
        </div>
        {action.loses && !done && possible.length > 0 && (
          <label class="confirm">
            <span>
              Data will be lost. Type <b>{word}</b> to continue.
            </span>
            <input
              value={confirmed}
              autocomplete="off"
              spellcheck={false}
              onInput={(event) => setConfirmed(event.currentTarget.value)}
            />
          </label>
        )}
        <footer>
          {!done && (
            <button
              type="submit"
              class={`button main ${action.loses ? 'loses' : ''}`}
              aria-disabled={hindrance !== undefined || isDoing}
              title={hindrance}
            >
              {isDoing ? 'Working…' : buttonOf(action.title, possible.length, things.length, noun)}
            </button>
          )}
          {made !== undefined && (
            <a class="button main" href={made} onClick={onClose}>
              Show it
            </a>
          )}
          <button type="button" class="button" onClick={onClose}>
            {done ? 'Close' : 'Cancel'}
          </button>
        </footer>
      </form>
    </Dialog>
  )
}

const buttonOf = (title: string, possible: number, all: number, noun: string) =>
  all === 1 || possible === 0 ? title : `${title} ${many(possible, noun)}`

/** What the coordinator says to what is about to happen; undefined while it is asked. */
function useChecked<Row extends Named>(
  action: Action<Row>,
  rows: readonly Row[],
  values: Values,
): readonly Outcome<Row>[] | undefined {
  const [checked, setChecked] = useState<{ values: Values; outcomes: readonly Outcome<Row>[] }>()
  useEffect(() => {
    const over = new AbortController()
    const check = async () => {
      const outcomes = await runAll(action, rows, values, { dryRun: true, signal: over.signal })
      if (!over.signal.aborted) setChecked({ values, outcomes })
    }
    const timer = setTimeout(check, checked ? TYPING_MS : 0)
    return () => {
      clearTimeout(timer)
      over.abort()
    }
  }, [action, rows, values])
  // What was said to other values is no answer to these.
  return checked?.values === values ? checked.outcomes : undefined
}

function Outcomes<Row extends Named>({
  of,
  well,
}: {
  readonly of: readonly Outcome<Row>[]
  readonly well: string
}) {
  const ordered = of.toSorted((a, b) => Number(a.isWell) - Number(b.isWell))
  return (
    <ul class="outcomes">
      {ordered.slice(0, MOST_LINES).map(({ isWell, lines, row, words }) => (
        <li key={row.meta.name}>
          <State tone={isWell ? 'ok' : 'bad'}>{isWell ? well : 'refused'}</State>
          <div>
            {!words.includes(row.meta.name) && <b>{row.meta.name} </b>}
            {words}
            {lines.map((line) => (
              <p key={line} class="dim">
                {line}
              </p>
            ))}
          </div>
        </li>
      ))}
      {of.length > MOST_LINES && <li class="dim">and {of.length - MOST_LINES} more</li>}
    </ul>
  )
}
