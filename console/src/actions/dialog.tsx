/** The dialog of an action on one or more resources: shows the dry run, then runs the action. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { CopyCommand, Dialog, State } from '../components/index.ts'
import { type Named, refetchQueries } from '../data/index.ts'
import { countWithNoun, percent } from '../format.ts'
import { Fields } from '../forms/index.ts'
import { subjectHref } from '../status-labels.ts'
import { type Action, isDestructive, type Managed, type Outcome } from './action.ts'
import { useFormState } from './form-state.ts'
import { runAll } from './outcomes.ts'

/** More lines would not be read. */
const MOST_LINES = 40

export interface ActionDialogProps<Row extends Named> {
  readonly action: Action<Row>
  readonly rows: readonly Row[]
  /** "volume". */
  readonly noun: string
  /** Called with whether the action was performed. */
  readonly onClose: (isDone: boolean) => void
}

export function ActionDialog<Row extends Managed>(props: ActionDialogProps<Row>) {
  const { action, noun, rows } = props
  // What is shown and confirmed stays what it was, also when the list behind it changes.
  const [things] = useState(rows)
  const [confirmed, setConfirmed] = useState('')
  const [isDoing, setDoing] = useState(false)
  const [requestId] = useState(() => crypto.randomUUID())
  const [done, setDone] = useState<readonly Outcome<Row>[]>()
  const [progress, onProgress] = useState<number>()
  const [secret, onSecret] = useState('')
  const [abort] = useState(() => new AbortController())
  const footer = useRef<HTMLElement>(null)
  const { change, dryRun, errors, fields, invalid, touch, values } = useFormState(
    action,
    things,
    isDoing,
  )

  const checked = dryRun?.outcomes
  useEffect(() => () => abort.abort(), [abort])
  useLayoutEffect(() => {
    if (done) footer.current?.querySelector<HTMLElement>('.button')?.focus()
  }, [done])

  const onClose = () => props.onClose(done !== undefined)

  const about =
    things.length === 1 ? (things[0]?.meta.name ?? '') : countWithNoun(things.length, noun)

  const title = [action.title, action.target ?? about]
    .filter(Boolean)
    .join(action.title.includes(' ') ? ': ' : ' ')

  const possible = checked?.filter(({ isWell }) => isWell).map(({ row }) => row) ?? []
  const word = things.length === 1 ? (things[0]?.meta.name ?? '') : String(possible.length)
  const incomplete = `To continue, fill in or correct: ${invalid.map(({ label }) => label).join(', ')}.`
  const hindrance =
    invalid.length > 0
      ? incomplete
      : !checked
        ? 'Waiting for the dry run.'
        : possible.length === 0
          ? 'The dry run failed.'
          : action.loses && confirmed.trim() !== word
            ? `Type ${word} to confirm the data loss.`
            : undefined

  const act = async () => {
    touch(...fields.map(({ name }) => name))
    if (invalid[0]) focusField(invalid[0].name)
    if (!dryRun || hindrance !== undefined || isDoing) return

    setDoing(true)

    const context = { signal: abort.signal, requestId, onProgress, onSecret }
    setDone(await runAll(action, possible, dryRun.values, false, context))
    refetchQueries()
  }

  const backToForm = () => {
    setDone(undefined)
    setDoing(false)
    onProgress(undefined)
  }

  const isMade = done?.every(({ isWell }) => isWell) && action.makes
  const made = isMade ? subjectHref(isMade(values)) : undefined
  return (
    <Dialog
      kind={action.isWide ? 'deed wide-form' : 'deed'}
      stays={fields.length > 0}
      label={title}
      onClose={onClose}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault()
          void (done ? onClose() : act())
        }}
      >
        <h2>{title}</h2>
        {fields.length > 0 && (
          <div hidden={done !== undefined} inert={isDoing}>
            <Fields
              id="form"
              of={fields}
              values={values}
              errors={errors}
              onChange={change}
              onLeave={touch}
            />
          </div>
        )}
        {!done && action.note && <action.note values={values} />}
        <div aria-live="polite">
          {done ? (
            <Outcomes of={done} well={action.done} />
          ) : invalid.length > 0 ? (
            <p class="outcomes dim">{incomplete}</p>
          ) : checked ? (
            <Outcomes of={checked} well="possible" />
          ) : (
            <p class="outcomes wait">Running a dry run…</p>
          )}
        </div>
        {!done && progress !== undefined && (
          <label>
            {percent(progress)}
            <progress value={progress} />
          </label>
        )}
        {secret !== '' && <code class="note one-time-secret">{secret}</code>}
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
        <footer ref={footer}>
          {!done && (
            <button
              type="submit"
              class={`button main ${isDestructive(action) ? 'loses' : ''}`}
              aria-disabled={hindrance !== undefined || isDoing}
              title={hindrance}
            >
              {isDoing ? 'Working…' : buttonOf(action.title, possible.length, things.length, noun)}
            </button>
          )}
          {fields.length > 0 && done?.every(({ isWell }) => !isWell) && (
            <button type="button" class="button main" onClick={backToForm}>
              Back to the form
            </button>
          )}
          {made !== undefined && (
            <a class="button main" href={made} onClick={onClose}>
              Show it
            </a>
          )}
          <button type="button" class="button" onClick={onClose}>
            {done ? 'Close' : action.title.startsWith('Cancel') ? 'Back' : 'Cancel'}
          </button>
          {!done && dryRun?.command && <CopyCommand command={dryRun.command} look="small" />}
        </footer>
      </form>
    </Dialog>
  )
}

function buttonOf(title: string, possible: number, all: number, noun: string): string {
  if (all > 1 && possible > 0) return `${title} ${countWithNoun(possible, noun)}`
  return title.replace(/^New /, 'Create ').replace(/^(Edit|Configure)\b/, 'Save')
}

function focusField(name: string): void {
  const field = document.querySelector(`[data-field="form-${CSS.escape(name)}"]`)
  field?.closest('details')?.setAttribute('open', '')
  field?.querySelector<HTMLElement>('input, select, textarea, button')?.focus()
}

/** A longer name that contains the row's, such as that of a VM's disk, does not count. */
function namesRow(words: string, { meta }: Named): boolean {
  return new RegExp(`(?<![\\w-])${RegExp.escape(meta.name)}(?![\\w-])`).test(words)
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
            {!namesRow(words, row) && <b>{row.meta.name} </b>}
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
