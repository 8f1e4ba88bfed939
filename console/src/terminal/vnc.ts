/**
 * Shows a VM's graphical console with noVNC, tunnelled through the OpenDisplay and WriteConsole
 * RPCs. Loaded on first use.
 */
import { follow, openDisplay } from '@keelson/shared/web'
import RFB from '@novnc/novnc'
import { createInputSender, describeFailure, fromBase64 } from './relay.ts'

/** Controls of a connected display. */
export type VncViewer = Pick<RFB, 'focus' | 'sendCtrlAltDel'>

/** Which VM to show, and in which element. */
export interface DisplayOptions {
  readonly virtualMachine: string
  readonly target: HTMLElement
  readonly signal: AbortSignal
  /** Called after each VNC handshake. */
  readonly onConnect: (viewer: VncViewer) => void
}

/** The members of a WebSocket that noVNC requires. It sets the handlers. */
interface Channel {
  binaryType: string
  protocol: string
  readyState: number
  onopen: null
  onerror: null
  onmessage: ((event: { data: ArrayBuffer }) => void) | null
  onclose: ((event: { code: number }) => void) | null
  send(bytes: Uint8Array): void
  close(): void
}

const NORMAL_CLOSURE = 1000

/** Shows the display, also across live migrations. Resolves to the reason why it has ended. */
export async function showDisplay(options: DisplayOptions): Promise<string> {
  try {
    for (;;) {
      if ((await runSession(options)) === 'Stopped') return 'The VM has stopped.'
    }
  } catch (error) {
    return describeFailure(error)
  }
}

async function runSession(options: DisplayOptions): Promise<'Migrated' | 'Stopped'> {
  const abort = new AbortController()
  const signal = AbortSignal.any([abort.signal, options.signal])
  const input = createInputSender(signal)
  const channel: Channel = {
    binaryType: 'arraybuffer',
    protocol: '',
    readyState: WebSocket.OPEN,
    onopen: null,
    onerror: null,
    onmessage: null,
    onclose: null,
    send: input.write,
    close: () => abort.abort(),
  }

  try {
    const request = { virtualMachine: options.virtualMachine }
    for await (const message of follow(openDisplay, request, signal, () => undefined)) {
      if (message.migrated) return 'Migrated'

      if (message.console === '') {
        channel.onmessage?.({ data: fromBase64(message.output).buffer })
      } else {
        input.open(message.console)
        startViewer(channel, options)
      }
    }

    return 'Stopped'
  } finally {
    abort.abort()
    channel.readyState = WebSocket.CLOSED
    channel.onclose?.({ code: NORMAL_CLOSURE })
  }
}

function startViewer(channel: Channel, { onConnect, target }: DisplayOptions): void {
  const viewer = new RFB(target, channel)
  viewer.background = '#000'
  viewer.scaleViewport = true
  viewer.addEventListener('connect', () => {
    // noVNC leaves its canvas out of the tab order.
    target.querySelector('canvas')?.setAttribute('tabindex', '0')
    onConnect(viewer)
  })
}
