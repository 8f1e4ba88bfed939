/** A modal dialog that closes on Esc or an outside click. */
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

export function Dialog({
  children,
  kind = '',
  label,
  onClose,
  stays = false,
}: {
  readonly label: string
  readonly kind?: string
  readonly onClose: () => void
  /** Whether a click beside it does nothing: who marks text in it may end there. */
  readonly stays?: boolean
  readonly children: ComponentChildren
}) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  return (
    // The keyboard has Esc for the same.
    // biome-ignore lint/a11y/useKeyWithClickEvents: see above
    <dialog
      ref={dialog}
      class={kind}
      aria-label={label}
      onClose={onClose}
      onClick={(event) =>
        !stays && event.target === event.currentTarget && event.currentTarget.close()
      }
    >
      {children}
    </dialog>
  )
}
