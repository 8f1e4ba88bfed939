/**
 * A button that puts a CLI command on the clipboard, such as the one that shows the page's data.
 */
import { toast } from './toast.tsx'

export function CopyCommand({
  command,
  look = 'button',
}: {
  readonly command: string
  /** A button with words, a small one, or the picture alone. */
  readonly look?: 'button' | 'small' | 'icon'
}) {
  const isIcon = look === 'icon'
  return (
    <button
      type="button"
      class={`button copy ${look === 'button' ? '' : 'small'}`}
      title={command}
      aria-label={isIcon ? `Copy: ${command}` : undefined}
      data-command={command}
      onClick={() => copy(command)}
    >
      {isIcon && (
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <path d="M5.5 5.5v-3h8v8h-3M2.5 5.5h8v8h-8z" />
        </svg>
      )}
      {look === 'small' && 'Copy command'}
      {look === 'button' && (
        <>
          Copy as command<kbd>y</kbd>
        </>
      )}
    </button>
  )
}

export async function copy(command: string): Promise<void> {
  await navigator.clipboard?.writeText(command).catch(() => undefined)
  toast(
    <>
      Copied: <code>{command.replace(/\n.*/s, ' …')}</code>
    </>,
  )
}
