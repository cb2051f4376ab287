// Shows the names in a guide's prose in the language of the chosen tab. names.go lists them in this order.
const languages = ['Go', 'TypeScript', 'Python', 'Rust', '.NET'];

function showNames(labels) {
  const column = languages.indexOf(labels.find((label) => languages.includes(label)));
  if (column < 0) return;
  for (const element of document.querySelectorAll('[data-names]')) {
    element.textContent = element.dataset.names.split(' ')[column];
  }
}

document.addEventListener('change', ({ target }) => {
  if (target.matches('.tabbed-set > input')) showNames([target.labels[0].textContent.trim()]);
});
// The theme stores the labels that the reader has chosen, with the latest first.
showNames(__md_get('__tabs') ?? []);
