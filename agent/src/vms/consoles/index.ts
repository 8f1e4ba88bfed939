/** Remote access to this node's VMs: serial consoles, VNC and screenshots. */
export * from './consoles.ts'
export * from './png.ts'
export * from './screenshots.ts'
