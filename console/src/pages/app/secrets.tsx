/** Shows an app's credentials. They are fetched on request and never cached. */
import type { App, AppSecretEntry } from '@keelson/shared/model'
import { ApiCallError, callApi, getAppSecret } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { appRequestFields } from '../../actions/index.ts'
import { Facts, Section, toast } from '../../components/index.ts'
import { useIdentity, whyForbidden } from '../../data/index.ts'

export function Secrets({ names, of }: { readonly of: App; readonly names: readonly string[] }) {
  if (names.length === 0) return null
  return (
    <Section title="Secrets" note="each view is recorded in the event log">
      {names.map((name) => (
        <Secret key={name} of={of} name={name} />
      ))}
    </Section>
  )
}

function Secret({ name, of }: { readonly of: App; readonly name: string }) {
  const hindrance = whyForbidden(useIdentity().value, 'GetAppSecret')
  const [shown, setShown] = useState<readonly AppSecretEntry[]>()
  const [problem, setProblem] = useState('')

  const show = async () => {
    if (hindrance !== undefined) return

    setProblem('')

    try {
      setShown((await callApi(getAppSecret, { ...appRequestFields(of), secret: name })).entries)
    } catch (error) {
      setProblem(error instanceof ApiCallError ? error.message : String(error))
    }
  }

  return (
    <div class="secret">
      <span class="mono">{name}</span>
      <button
        type="button"
        class="button small"
        aria-disabled={hindrance !== undefined}
        title={hindrance}
        onClick={() => (shown ? setShown(undefined) : show())}
      >
        {shown ? 'Hide' : 'Show'}
      </button>
      {problem !== '' && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {shown && (
        <Facts
          of={shown.map(({ key, value }) => [
            key,
            <button
              key={key}
              type="button"
              class="plain mono"
              title="Copy"
              onClick={() => copyValue(key, value)}
            >
              {value}
            </button>,
          ])}
        />
      )}
    </div>
  )
}

async function copyValue(key: string, value: string): Promise<void> {
  await navigator.clipboard?.writeText(value).catch(() => undefined)
  toast(`Copied: the value of ${key}`)
}
