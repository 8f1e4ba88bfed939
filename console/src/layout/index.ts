/** The layout around every page: navigation, top bar, task panel and sign-in. */
export * from './console.tsx'
export { Interlude } from './sign-in.tsx'
