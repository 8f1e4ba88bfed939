/** The search palette: a text field with its results, operated by keyboard or pointer. */
import { useState } from 'preact/hooks'
import { Dialog } from '../components/index.ts'
import { type SearchResult, useSearch } from './search.ts'

export function Palette({ onClose }: { readonly onClose: () => void }) {
  const [text, setText] = useState('')
  const [at, setAt] = useState(0)
  const found = useSearch(text)
  const chosen = Math.max(0, Math.min(found.length - 1, at))

  const take = (entry: SearchResult | undefined) => {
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
        placeholder="Name, address, env=prod or tenant:shop"
        role="combobox"
        aria-expanded="true"
        aria-controls="found"
        aria-label="Find"
        aria-activedescendant={found.length > 0 ? `found-${chosen}` : undefined}
        autocomplete="off"
        autocapitalize="off"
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
            <span>{entry.text}</span>
            <span class="dim">{entry.hint}</span>
          </div>
        ))}
      </div>
      {found.length === 0 && (
        <p class="dim none">No matches. Addresses, labels and tenants must be complete.</p>
      )}
    </Dialog>
  )
}
