import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme';
import { h } from 'vue';
import darkScreenshot from '../../media/page-network-dark.png';
import lightScreenshot from '../../media/page-network-light.png';
import './style.css';

function HomeExamples() {
  return h('div', { class: 'home-examples vp-doc', innerHTML: useData().frontmatter.value.examples });
}

function HomeScreenshot() {
  const alt = 'The web UI: a message has reached half of a network and stopped at a cut link.';
  const image = (theme, src) => h('img', { class: `${theme}-only`, src, alt, width: 1280, height: 700 });
  return h('a', { class: 'home-screenshot', href: withBase('/getting-started/playground.html') }, [
    image('light', lightScreenshot),
    image('dark', darkScreenshot),
  ]);
}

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
  Layout: () =>
    h(DefaultTheme.Layout, null, {
      'doc-footer-before': () => h(Playground),
      'home-hero-info-after': () => h(HomeExamples),
      'home-hero-image': () => h(HomeScreenshot),
    }),
};
