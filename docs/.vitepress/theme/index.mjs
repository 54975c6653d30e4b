import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h } from 'vue';
import './style.css';

/** Embeds the playground below the text of the page that asks for it. */
function Playground() {
  if (!useData().frontmatter.value.playground) return null;
  const url = withBase('/playground-app.html');
  return h('div', { class: 'playground vp-doc' }, [
    h('p', h('a', { href: url, target: '_blank' }, 'Open the playground in its own tab')),
    h('iframe', { src: url, title: 'Peerster playground' }),
  ]);
}

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { 'doc-footer-before': () => h(Playground) }),
};
