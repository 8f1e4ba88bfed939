/** VM access in the browser: serial console, VNC display and screenshots. */
export * from './screen.tsx'
export * from './terminal.tsx'
