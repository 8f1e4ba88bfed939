/**
 * Toggles between the light and dark theme, and saves the choice. `theme.js` applies it before the
 * first paint.
 */
export function switchTheme(): void {
  const root = document.documentElement
  const isDark = root.dataset.theme
    ? root.dataset.theme === 'dark'
    : matchMedia('(prefers-color-scheme: dark)').matches

  const chosen = isDark ? 'light' : 'dark'
  root.dataset.theme = chosen
  localStorage.setItem('keelson.theme', chosen)
}
