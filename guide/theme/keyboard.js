// mdBook opens its contents with a label, which a keyboard cannot reach. A button takes its place.
{
  const label = document.getElementById('mdbook-sidebar-toggle');
  const box = document.getElementById('mdbook-sidebar-toggle-anchor');
  const button = document.createElement('button');
  const tell = () => button.setAttribute('aria-expanded', String(box.checked));
  Object.assign(button, {
    className: label.className,
    title: label.title,
    onclick: () => box.click(),
  });
  button.setAttribute('aria-label', label.title);
  button.append(...label.childNodes);
  label.replaceWith(button);
  box.addEventListener('change', tell);
  tell();
  document.getElementById('mdbook-menu-bar').setAttribute('role', 'banner');
}

// Listings and tables may scroll sideways, and a keyboard must be able to do that, too.
for (const box of document.querySelectorAll('pre > code, .table-wrapper')) box.tabIndex = 0;
