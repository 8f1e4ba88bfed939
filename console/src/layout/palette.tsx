/** The search palette: finds nodes, volumes, VMs, networks and pages by partial name. */
import { listNetworks, listNodes, listVirtualMachines, listVolumes } from '@keelson/shared/web'
import { useState } from 'preact/hooks'
import { Dialog, Glyph } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { PAGES } from '../pages/index.ts'
import { routeHref } from '../route.ts'
import { type Tone, VOLUME_PHASES } from '../status-labels.ts'

interface Entry {
  readonly text: string
  readonly hint: string
  readonly href: string
  readonly tone: Tone
}

/** Of each kind; who sees more types another letter. */
const MOST = 8

function useFound(text: string): readonly Entry[] {
  const question = { nameFilter: text.trim().toLowerCase(), pageSize: MOST }
  const nodes = useQuery(listNodes, question).value?.nodes ?? []
  const volumes = useQuery(listVolumes, question).value?.volumes ?? []
  const vms = useQuery(listVirtualMachines, question).value?.virtualMachines ?? []
  const networks = useQuery(listNetworks, question).value?.networks ?? []
  const pages = PAGES.filter(({ title }) => title.toLowerCase().includes(question.nameFilter))
  return [
    ...pages.map(
      ({ key, name, title }): Entry => ({
        text: title,
        hint: key ? `page · g ${key}` : 'page',
        href: routeHref(name),
        tone: 'ok',
      }),
    ),
    ...nodes.map(
      ({ meta: { name }, status }): Entry => ({
        text: name,
        hint: `node · ${status.phase.toLowerCase()}`,
        href: routeHref('hosts', name),
        tone: status.phase === 'Online' ? 'ok' : 'bad',
      }),
    ),
    ...volumes.map(({ meta: { name }, status }): Entry => {
      const [tone, word] = VOLUME_PHASES[status.phase]
      return {
        text: name,
        hint: `volume · ${word.toLowerCase()}`,
        href: routeHref('volumes', name),
        tone,
      }
    }),
    ...vms.map(
      ({ meta: { name }, status }): Entry => ({
        text: name,
        hint: `VM on ${status.node || 'no node'}`,
        href: routeHref('machines', name),
        tone: 'ok',
      }),
    ),
    ...networks.map(({ meta: { name }, status }): Entry => {
      const tone = status.phase === 'Degraded' ? 'warn' : 'ok'
      return { text: name, hint: 'network', href: routeHref('networks', name), tone }
    }),
  ]
}

export function Palette({ onClose }: { readonly onClose: () => void }) {
  const [text, setText] = useState('')
  const [at, setAt] = useState(0)
  const found = useFound(text)
  const chosen = Math.max(0, Math.min(found.length - 1, at))
  const take = (entry: Entry | undefined) => {
    if (!entry) return
    onClose()
    location.hash = entry.href
  }
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (step) setAt(chosen + step)
    if (event.key === 'Enter') take(found[chosen])
    if (step || event.key === 'Enter') event.preventDefault()
  }
  return (
    <Dialog kind="palette" label="Find" onClose={onClose}>
      <input
        placeholder="Find a node, volume, VM, network or page"
        role="combobox"
        aria-expanded="true"
        aria-controls="found"
        aria-label="Find"
        aria-activedescendant={found.length > 0 ? `found-${chosen}` : undefined}
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value)
          setAt(0)
        }}
        onKeyDown={onKeyDown}
      />
      <div role="listbox" id="found" aria-label="Found">
        {found.map((entry, index) => (
          // biome-ignore lint/a11y: the field above has the focus and the keys
          <div
            key={entry.href}
            id={`found-${index}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => take(entry)}
          >
            <Glyph tone={entry.tone} />
            <span>{entry.text}</span>
            <span class="dim">{entry.hint}</span>
          </div>
        ))}
      </div>
      {found.length === 0 && <p class="dim none">No matches.</p>}
    </Dialog>
  )
}
