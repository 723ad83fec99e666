/* Built from api/web/src by "npm run build". Holds marked:

# License information

## Contribution License Agreement

If you contribute code to this project, you are implicitly allowing your code
to be distributed under the MIT license. You are also implicitly verifying that
all code is your original work. `</legalese>`

## Marked

Copyright (c) 2018+, MarkedJS (https://github.com/markedjs/)
Copyright (c) 2011-2018, Christopher Jeffrey (https://github.com/chjj/)

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in
all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN
THE SOFTWARE.

## Markdown

Copyright © 2004, John Gruber
http://daringfireball.net/
All rights reserved.

Redistribution and use in source and binary forms, with or without modification, are permitted provided that the following conditions are met:

* Redistributions of source code must retain the above copyright notice, this list of conditions and the following disclaimer.
* Redistributions in binary form must reproduce the above copyright notice, this list of conditions and the following disclaimer in the documentation and/or other materials provided with the distribution.
* Neither the name “Markdown” nor the names of its contributors may be used to endorse or promote products derived from this software without specific prior written permission.

This software is provided by the copyright holders and contributors “as is” and any express or implied warranties, including, but not limited to, the implied warranties of merchantability and fitness for a particular purpose are disclaimed. In no event shall the copyright owner or contributors be liable for any direct, indirect, incidental, special, exemplary, or consequential damages (including, but not limited to, procurement of substitute goods or services; loss of use, data, or profits; or business interruption) however caused and on any theory of liability, whether in contract, strict liability, or tort (including negligence or otherwise) arising in any way out of the use of this software, even if advised of the possibility of such damage.

Holds preact:

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.

Holds uqr:

MIT License

Copyright (c) Project Nayuki
Copyright (c) 2023 Anthony Fu <https://github.com/antfu>

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE. */

// node_modules/preact/dist/preact.mjs
var n;
var t;
var r;
var i;
var f;
var u;
var o;
var e;
var l;
var c;
var a;
var s;
var h = /* @__PURE__ */ Symbol.for("pv");
var p = {};
var y = [];
var v = /^m(i|n|o|s|text|space)$/;
var w = Array.isArray;
var d = y.slice;
var _ = Object.assign;
function g(n2) {
  n2 && n2.parentNode && n2.remove();
}
function k(n2, t4, r3) {
  var i3, f4, u3, o4 = {}, e3 = arguments.length;
  for (u3 in t4) "key" == u3 ? i3 = t4[u3] : "ref" == u3 && "function" != typeof n2 ? f4 = t4[u3] : o4[u3] = t4[u3];
  return e3 > 2 && (o4.children = e3 > 3 ? d.call(arguments, 2) : r3), m(n2, o4, i3, f4, null);
}
function m(r3, i3, f4, u3, o4) {
  var e3 = { type: r3, props: i3, key: f4, ref: u3, __k: null, __: null, __b: 0, __e: null, __c: null, constructor: h, __v: o4 || ++t, __i: -1, __u: 0 };
  return !o4 && n.vnode && n.vnode(e3), e3;
}
function $(n2) {
  return n2.children;
}
function x(n2, t4) {
  this.props = n2, this.context = t4, this.__g = 0;
}
function S(n2, t4) {
  if (null != t4) {
    for (var r3; t4 < n2.__k.length; t4++) if ((r3 = n2.__k[t4]) && r3.__e) return r3.__e;
    if ("function" != typeof n2.type || n2.props.__P) return null;
  }
  return n2.__ && S(n2.__, n2.__i + 1);
}
function C(t4) {
  (8 & t4.__g || (t4.__g |= 8, i.push(t4), u++)) && f == n.debounceRendering || ((f = n.debounceRendering) || queueMicrotask)(j);
}
function j() {
  try {
    for (var t4, r3, e3, l3, c3, a7, s3, p3 = 1; i.length; ) if (n.__k && n.__k(), i.length > p3 && i.sort(o), t4 = i.shift(), p3 = i.length, t4 && 8 & t4.__g && (c3 = t4.__P) && (l3 = (r3 = t4.__v).__e, a7 = [], s3 = [], (e3 = _({ constructor: h }, r3)).__v = r3.__v + 1, n.vnode && n.vnode(e3), N(c3, e3, r3, t4.__n, c3.namespaceURI, 32 & r3.__u ? [l3] : null, a7, l3 || S(r3), 32 & r3.__u, s3), e3.__v = r3.__v, e3.__.__k[e3.__i] = e3, B(a7, e3, s3), r3.__ = r3.__e = null, e3.__e != l3)) for (; (e3 = e3.__) && e3.__c && !e3.props.__P; ) e3.__e = null, e3.__k.some(function(n2) {
      return n2 && (e3.__e = n2.__e);
    });
  } finally {
    (u = i.length) && (f || queueMicrotask)(j);
  }
}
function L(n2, t4, r3, i3, f4, u3, o4, e3, l3, c3, a7) {
  var s3, h3, v3, d3, _4, g4, k3, b2 = i3.__k || y;
  for (w(t4) || (t4 = [t4]), l3 = H(r3, t4, b2, l3, g4 = t4.length), s3 = 0; s3 < g4; s3++) null != (v3 = r3.__k[s3]) && (h3 = ~v3.__i && b2[v3.__i] || p, v3.__i = s3, k3 = N(n2, v3, h3, f4, u3, o4, e3, l3, c3, a7), d3 = v3.__e, (h3.ref != v3.ref || 8 & h3.__u) && (h3.ref && E(h3.ref, null, v3, h3), v3.ref && a7.push(v3.ref, v3.__c || d3, v3)), _4 = _4 || d3, !(4 & v3.__u) || v3.__v && l3 && l3 == h3.__e && "function" == typeof v3.type ? "function" == typeof v3.type && void 0 !== k3 ? l3 = k3 : d3 && (l3 = d3.nextSibling) : l3 = I(v3, l3, n2, !h3.__v), h3.__ && (h3.__ = h3.__e = null), v3.__u &= -21);
  return r3.__e = _4, l3;
}
function H(n2, t4, r3, i3, f4) {
  var u3, o4, e3, l3, c3, a7, s3, p3, y3, v3 = r3.length, d3 = v3, _4 = 0, g4 = 0, k3 = n2.__k = Array(f4);
  for (u3 = 0; u3 < f4; u3++) null != (o4 = t4[u3]) && "boolean" != typeof o4 && "function" != typeof o4 ? ("object" != typeof o4 || o4.constructor === String ? o4 = k3[u3] = m(null, o4) : w(o4) ? o4 = k3[u3] = m($, { children: o4 }) : o4.constructor === h && o4.__b ? o4 = k3[u3] = m(o4.type, o4.props, o4.key, o4.ref, o4.__v) : k3[u3] = o4, l3 = u3 + _4, o4.__ = n2, o4.__b = n2.__b + 1, e3 = null, ~(c3 = o4.__i = A(o4, r3, l3, d3)) && (d3--, (e3 = r3[c3]) && (e3.__u |= 2)), e3 && e3.__v ? (o4.__u |= 16, c3 == l3 - 1 ? _4-- : c3 == l3 + 1 ? _4++ : c3 != l3 && (c3 > l3 ? _4-- : _4++, g4 = 1)) : (~c3 || (f4 > v3 ? _4-- : f4 < v3 && _4++), "function" != typeof o4.type && (o4.__u |= 4))) : k3[u3] = null;
  if (g4) {
    for (a7 = [], s3 = [], u3 = 0; u3 < f4; u3++) if ((o4 = k3[u3]) && 16 & o4.__u) {
      for (_4 = 0, p3 = a7.length; _4 < p3; ) a7[y3 = _4 + p3 >> 1] < o4.__i ? _4 = y3 + 1 : p3 = y3;
      a7[_4] = o4.__i, s3[u3] = _4 + 1;
    }
    for (_4 = a7.length; u3--; ) s3[u3] && (s3[u3] == _4 ? _4-- : k3[u3].__u |= 4);
  }
  if (d3) for (u3 = 0; u3 < v3; u3++) !(e3 = r3[u3]) || 2 & e3.__u || (e3.__e == i3 && (i3 = S(e3)), F(e3, e3));
  return i3;
}
function I(n2, t4, r3, i3) {
  var f4, u3, o4, e3, l3;
  if ("function" == typeof n2.type) {
    if (n2.props.__P) return t4;
    if (f4 = n2.__k) for (u3 = 0; u3 < f4.length; u3++) (o4 = f4[u3]) && (o4.__ = n2, t4 = I(o4, t4, r3, false));
    return t4;
  }
  for (t4 && !t4.parentNode && (t4 = S(n2)) && !t4.parentNode && (t4 = null), e3 = n2.__e, l3 = t4; l3 && 8 == l3.nodeType; ) l3 = l3.nextSibling;
  for (e3 != l3 && (!i3 && r3.moveBefore && e3.parentNode ? r3.moveBefore(e3, t4) : r3.insertBefore(e3, t4 || null)), t4 = e3; (t4 = t4 && t4.nextSibling) && 8 == t4.nodeType && !t4.data.startsWith("$s"); ) ;
  return t4;
}
function q(n2, t4) {
  return t4 = t4 || [], null != n2 && "boolean" != typeof n2 && (w(n2) ? n2.some(function(n3) {
    q(n3, t4);
  }) : t4.push(n2)), t4;
}
function A(n2, t4, r3, i3) {
  var f4, u3 = n2.key, o4 = n2.type, e3 = t4[r3], l3 = e3 && !(2 & e3.__u);
  if (null === e3 && null == u3 || l3 && u3 == e3.key && o4 == e3.type) return r3;
  if (i3 > (l3 ? 1 : 0)) {
    for (f4 = r3 - 1; f4 >= 0; f4--) if ((e3 = t4[f4]) && !(2 & e3.__u) && u3 == e3.key && o4 == e3.type) return f4;
    for (f4 = r3 + 1; f4 < t4.length; f4++) if ((e3 = t4[f4]) && !(2 & e3.__u) && u3 == e3.key && o4 == e3.type) return f4;
  }
  return -1;
}
function O(n2, t4, r3) {
  null == r3 && (r3 = ""), "-" == t4[0] ? n2.setProperty(t4, r3) : n2[t4] = r3;
}
function P(n2, t4, r3, i3, f4) {
  var u3, o4;
  if ("style" == t4) if ("string" == typeof r3) n2.style.cssText = r3;
  else {
    if ("string" == typeof i3 && (n2.style.cssText = i3 = ""), i3) for (t4 in i3) r3 && t4 in r3 || O(n2.style, t4);
    if (r3) for (t4 in r3) i3 && r3[t4] === i3[t4] || O(n2.style, t4, r3[t4]);
  }
  else if ("o" == t4[0] && "n" == t4[1]) "function" != typeof r3 && (r3 = null), (n2.__e || (n2.__e = {}))[t4] = r3, r3 && "function" == typeof i3 || (o4 = a[t4] || (a[t4] = T(t4)), (n2.__a || (n2.__a = {}))[t4] = c, u3 = t4 != (t4 = t4.replace(l, "$1")), (t4 = t4.slice(2))[0] < "a" && (t4 = t4.toLowerCase()), r3 ? n2.addEventListener(t4, o4, u3) : n2.removeEventListener(t4, o4, u3));
  else {
    if ("http://www.w3.org/2000/svg" == f4) t4 = t4.replace(/xlink(H|:h)/, "h").replace(/sName$/, "s");
    else if ("width" != t4 && "height" != t4 && "href" != t4 && "list" != t4 && "form" != t4 && "tabIndex" != t4 && "download" != t4 && "rowSpan" != t4 && "colSpan" != t4 && "role" != t4 && "popover" != t4 && t4 in n2) try {
      return void (n2[t4] = null == r3 ? "" : r3);
    } catch (n3) {
    }
    if ("function" == typeof r3) return;
    null == r3 || false === r3 && "-" != t4[4] ? n2.removeAttribute(t4) : n2.setAttribute(t4, "popover" == t4 && 1 == r3 ? "" : r3);
  }
}
function T(t4) {
  return function(r3) {
    var i3 = this.__e;
    if (i3) {
      if (i3 = i3[t4], null == r3[e]) r3[e] = c++;
      else if (r3[e] < this.__a[t4]) return;
      return i3(n.event ? n.event(r3) : r3);
    }
  };
}
function N(t4, r3, i3, f4, u3, o4, e3, l3, c3, a7) {
  var s3, p3, v3, w5, d3, k3, b2, m3, M2, C3, j4, H4, I2, q4, A4, O4, P4, T3, N2 = r3.type;
  if (r3.constructor !== h) return null;
  128 & i3.__u && (c3 = 32 & i3.__u, s3 = i3.__c.__z) && (r3.__u |= c3, p3 = o4 = [], 8 == s3.nodeType ? l3 = V(s3, o4) : o4.push(s3), l3 = o4[0] || l3), (s3 = n.__b) && s3(r3);
  n: if ("function" == typeof N2) {
    v3 = e3.length;
    try {
      if (m3 = r3.props, M2 = (s3 = N2.prototype) && s3.render, C3 = (s3 = N2.contextType) && f4[s3.__c], j4 = s3 ? C3 ? C3.props.value : s3.__ : f4, (w5 = i3.__c) ? (r3.__c = w5, 2 & w5.__g && (w5.__g |= 1)) : (M2 ? r3.__c = w5 = new N2(m3, j4) : (r3.__c = w5 = new x(m3, j4), w5.constructor = N2, w5.render = G), C3 && C3.sub(w5), w5.state || (w5.state = {}), w5.__n = f4, w5.__g |= 8, w5.__h = [], w5.__k = []), M2 && (w5.__s || (w5.__s = w5.state), N2.getDerivedStateFromProps && (w5.__s == w5.state && (w5.__s = _({}, w5.__s)), _(w5.__s, N2.getDerivedStateFromProps(m3, w5.__s)))), d3 = w5.props, k3 = w5.state, w5.__v = r3, i3.__c) {
        if (m3 !== d3 && M2 && !N2.getDerivedStateFromProps && w5.componentWillReceiveProps && w5.componentWillReceiveProps(m3, j4), r3.__v == i3.__v && !(8 & w5.__g) || !(4 & w5.__g) && w5.shouldComponentUpdate && false === w5.shouldComponentUpdate(m3, w5.__s, j4)) {
          r3.__v != i3.__v && (w5.props = m3, w5.state = w5.__s, w5.__g &= -9), r3.__e = i3.__e, r3.__k = i3.__k, r3.__k.some(function(n2) {
            n2 && (n2.__ = r3);
          }), y.push.apply(w5.__h, w5.__k), w5.__k = [], w5.__h.length && e3.push(w5), l3 = S(i3);
          break n;
        }
        w5.componentWillUpdate && w5.componentWillUpdate(m3, w5.__s, j4), M2 && w5.componentDidUpdate && w5.__h.push(function() {
          w5.componentDidUpdate(d3, k3, b2);
        });
      } else M2 && !N2.getDerivedStateFromProps && w5.componentWillMount && w5.componentWillMount(), M2 && w5.componentDidMount && w5.__h.push(w5.componentDidMount);
      w5.context = j4, w5.props = m3, w5.__P = t4, w5.__g &= -5, H4 = n.__r, I2 = M2 ? 1 : 25;
      do {
        w5.__g &= -9, H4 && H4(r3), s3 = w5.render(w5.props, w5.state = w5.__s, w5.context);
      } while (8 & w5.__g && --I2);
      M2 && (y.push.apply(w5.__h, w5.__k), w5.__k = []), w5.state = w5.__s, w5.getChildContext && (f4 = _({}, f4, w5.getChildContext())), M2 && i3.__c && w5.getSnapshotBeforeUpdate && (b2 = w5.getSnapshotBeforeUpdate(d3, k3)), q4 = s3 && s3.type === $ && null == s3.key ? s3.props.children : s3, m3.__P && (s3 = l3, u3 = (t4 = m3.__P).namespaceURI, c3 = o4 = null, i3.props && i3.props.__P != t4 && (i3.__k.some(function(n2) {
        n2 && F(n2, n2);
      }), i3.__k = null), l3 = i3.__k && S(i3, 0)), l3 = L(t4, q4, r3, i3, f4, u3, o4, e3, l3, c3, a7), m3.__P && (r3.__e = null, l3 = s3), r3.__u &= -161, p3 && p3.some(g), w5.__h.length && e3.push(w5), 1 & w5.__g && (w5.__g &= -4);
    } catch (t5) {
      if (e3.length = v3, r3.__v = null, c3 || o4) if (t5 && t5.then) {
        if (r3.__u |= 128 | c3, o4) {
          for (~(P4 = o4.indexOf(l3 || void 0)) || (P4 = o4.length); (T3 = o4[P4 - 1]) && 8 == T3.nodeType; ) P4--;
          for (; P4 < o4.length; P4++) if (T3 = o4[P4]) if (o4[P4] = null, A4) {
            if (T3 == O4) break;
          } else {
            if (8 != T3.nodeType) break;
            T3.data.startsWith("$s") && (O4 = V(A4 = T3));
          }
        }
        if (!A4) {
          for (; l3 && 8 == l3.nodeType && l3.nextSibling; ) l3 = l3.nextSibling;
          A4 = l3;
        }
        (s3 = V(A4 = r3.__c.__z || (r3.__c.__z = A4))) ? (r3.__e = A4, l3 = s3) : r3.__e = l3, l3 = l3 && l3.nextSibling;
      } else o4 && o4.some(g);
      else r3.__e = i3.__e;
      r3.__k || (r3.__k = i3.__k || []), r3.__k.some(function(n2) {
        n2 && (n2.__ = r3);
      }), t5 && t5.then || z(r3), (s3 = i3.__c) && s3.__v != r3 && ((r3.__c = s3).__v = r3), n.__e(t5, r3, i3);
    }
  } else l3 = r3.__e = D(i3.__e, r3, i3, f4, u3, o4, e3, c3, a7, t4);
  return (s3 = n.diffed) && s3(r3), l3;
}
function V(n2, t4) {
  if (n2 && 8 == n2.nodeType && n2.data.startsWith("$s")) for (var r3 = 1; n2 = n2.nextSibling; ) {
    if (8 == n2.nodeType) {
      if (n2.data.startsWith("$s")) r3++;
      else if (n2.data.startsWith("/$s") && !--r3) return n2;
    }
    t4 && t4.push(n2);
  }
}
function z(n2) {
  n2 && (n2.__c && (n2.__c.__g |= 4), n2.__k && n2.__k.some(z));
}
function B(t4, r3, i3) {
  for (var f4 = 0; f4 < i3.length; ) E(i3[f4++], i3[f4++], i3[f4++]);
  n.__c && n.__c(r3, t4), t4.some(function(r4) {
    try {
      t4 = r4.__h, r4.__h = [], t4.some(function(n2) {
        n2.call(r4);
      });
    } catch (t5) {
      n.__e(t5, r4.__v);
    }
  });
}
function D(t4, r3, i3, f4, u3, o4, e3, l3, c3, a7) {
  var s3, h3, y3, w5, _4, k3, b2, m3, M2 = i3.props || p, $3 = r3.props, x4 = r3.type;
  if ("svg" == x4 ? u3 = "http://www.w3.org/2000/svg" : "math" == x4 ? u3 = "http://www.w3.org/1998/Math/MathML" : u3 || (u3 = "http://www.w3.org/1999/xhtml"), o4) {
    for (s3 = 0; s3 < o4.length; s3++) if ((_4 = o4[s3]) && (x4 ? _4.localName == x4 : 3 == _4.nodeType)) {
      t4 = _4, o4[s3] = null;
      break;
    }
  }
  if (!t4) {
    if (m3 = a7.ownerDocument || document, !x4) return m3.createTextNode($3);
    t4 = m3.createElementNS(u3, x4, $3.is ? $3 : a7), l3 && (n.__m && n.__m(r3, o4), l3 = false), o4 = null;
  }
  if (x4) {
    if (a7 = "template" == x4 && t4.content || t4, o4 = "textarea" == x4 && null != $3.defaultValue ? null : o4 && d.call(a7.childNodes), !l3 && o4) for (M2 = {}, s3 = 0; s3 < t4.attributes.length; s3++) M2[(_4 = t4.attributes[s3]).name] = _4.value;
    for (s3 in M2) _4 = M2[s3], "dangerouslySetInnerHTML" == s3 ? y3 = _4 : "children" == s3 || s3 in $3 || "value" == s3 && "defaultValue" in $3 || "checked" == s3 && "defaultChecked" in $3 || P(t4, s3, null, _4, u3);
    for (s3 in $3) _4 = $3[s3], "children" == s3 ? w5 = _4 : "dangerouslySetInnerHTML" == s3 ? h3 = _4 : "value" == s3 ? k3 = _4 : "checked" == s3 ? b2 = _4 : l3 && "function" != typeof _4 || M2[s3] === _4 || P(t4, s3, _4, M2[s3], u3);
    h3 ? (l3 || y3 && (h3.__html == y3.__html || h3.__html == t4.innerHTML) || (t4.innerHTML = h3.__html), r3.__k = []) : (y3 && (t4.textContent = ""), ("foreignObject" == x4 || "http://www.w3.org/1998/Math/MathML" == u3 && v.test(x4)) && (u3 = "http://www.w3.org/1999/xhtml"), L(a7, w5, r3, i3, f4, u3, o4, e3, o4 ? o4[0] : i3.__k && S(i3, 0), l3, c3), o4 && o4.some(g)), l3 && "textarea" != x4 || (s3 = "value", "progress" == x4 && null == k3 ? t4.removeAttribute(s3) : null == k3 || k3 === t4[s3] && ("progress" != x4 || k3) || P(t4, s3, k3, M2[s3], u3), s3 = "checked", null != b2 && b2 != t4[s3] && P(t4, s3, b2, M2[s3], u3));
  } else M2 === $3 || l3 && t4.data == $3 || (t4.data = $3);
  return t4;
}
function E(t4, r3, i3, f4) {
  try {
    "function" == typeof t4 ? r3 ? r3.__x = t4(r3) || 1 : f4 && (f4 = f4.__c || f4.__e) && (r3 = f4.__x) && (f4.__x = null, "function" == typeof r3 ? r3() : t4(null)) : t4.current = r3;
  } catch (t5) {
    n.__e(t5, i3);
  }
}
function F(t4, r3, i3) {
  var f4, u3, o4, e3;
  if (n.unmount && n.unmount(t4), !(f4 = t4.ref) || f4.current && f4.current != t4.__e || E(f4, null, r3, t4), f4 = t4.__c) {
    if (f4.componentWillUnmount) try {
      f4.componentWillUnmount();
    } catch (t5) {
      n.__e(t5, r3);
    }
    f4.__P = f4.__n = null;
  }
  if (f4 = t4.__k) for (e3 = 0; e3 < f4.length; e3++) f4[e3] && F(f4[e3], r3, "function" != typeof t4.type || i3 && !t4.props.__P);
  i3 || ((f4 = t4.__c) && (f4 = f4.__z) && (u3 = V(f4, o4 = [])) && (f4 == t4.__e && o4.some(g), g(u3), g(f4)), g(t4.__e)), t4.__e = t4.__c = t4.__ = null;
}
function G(n2, t4, r3) {
  return this.constructor(n2, r3);
}
function J(t4, r3) {
  var i3, f4, u3, o4;
  n.__ && n.__(t4, r3), 9 == r3.nodeType && (r3 = r3.documentElement), f4 = (i3 = t4 && 32 & t4.__u) ? null : r3.__k, r3.__k = m($, { children: [t4] }), u3 = [], o4 = [], N(r3, r3.__k, f4 || p, p, r3.namespaceURI, f4 ? null : r3.firstChild ? d.call(r3.childNodes) : null, u3, f4 ? f4.__e : r3.firstChild, i3, o4), B(u3, r3.__k, o4), r3.__k.props.children = null;
}
function Q(n2) {
  function t4(n3) {
    var r3, i3;
    return this.getChildContext || (r3 = /* @__PURE__ */ new Set(), (i3 = {})[t4.__c] = this, this.getChildContext = function() {
      return i3;
    }, this.shouldComponentUpdate = function(n4) {
      this.props.value != n4.value && r3.forEach(function(n5) {
        n5.__g |= 4, C(n5);
      });
    }, this.sub = function(n4) {
      r3.add(n4);
      var t5 = n4.componentWillUnmount;
      n4.componentWillUnmount = function() {
        r3.delete(n4), t5 && t5.call(n4);
      };
    }), n3.children;
  }
  return t4.__c = "__cC" + s++, t4.__ = n2, t4.Provider = (t4.Consumer = function(n3, t5) {
    return n3.children(t5);
  }).contextType = t4, t4;
}
n = { __e: function(n2, t4, r3, i3) {
  for (var f4, o4, e3; t4 = t4.__; ) if ((f4 = t4.__c) && (t4 = f4.__v) && !(1 & f4.__g)) {
    f4.__g |= 4;
    try {
      if ((e3 = (o4 = f4.constructor) && o4.getDerivedStateFromError) && f4.setState(o4.getDerivedStateFromError(n2)), f4.componentDidCatch && (f4.componentDidCatch(n2, i3 || {}), e3 = 1), e3 && 8 & f4.__g) return void (f4.__g |= 2);
    } catch (t5) {
      n2 = t5;
    }
  }
  throw u = 0, n2;
} }, t = 0, r = function(n2) {
  return null != n2 && n2.constructor === h;
}, x.prototype.setState = function(n2, t4) {
  var r3 = this.__s;
  r3 && r3 != this.state || (r3 = this.__s = _({}, this.state)), "function" == typeof n2 && (n2 = n2(_({}, r3), this.props)), n2 && (_(r3, n2), this.__v && (t4 && this.__k.push(t4), C(this)));
}, x.prototype.forceUpdate = function(n2) {
  this.__v && (this.__g |= 4, n2 && this.__h.push(n2), C(this));
}, x.prototype.render = $, i = [], u = 0, o = function(n2, t4) {
  return n2.__v.__b - t4.__v.__b;
}, e = /* @__PURE__ */ Symbol(), l = /(PointerCapture)$|Capture$/i, c = 0, a = {}, s = 0;

// node_modules/preact/hooks/dist/hooks.mjs
var t2;
var r2;
var u2;
var o2 = Object.is;
var i2 = 0;
var f2 = [];
var c2 = [];
var e2 = n;
var a2 = e2.__r;
var v2 = e2.diffed;
var l2 = e2.__c;
var h2 = e2.unmount;
function m2(n2) {
  var u3 = t2++;
  e2.__h && e2.__h(r2, u3, i2 || n2), i2 = 0;
  var o4 = r2.__H || (r2.__H = { __: [], __h: [] });
  return o4.__[u3] || (o4.__[u3] = {});
}
function s2(n2) {
  return i2 = 1, p2(D2, n2);
}
function p2(n2, t4, u3) {
  var i3, f4 = m2(2);
  return f4.t = n2, f4.__c || (f4.__ = [u3 ? u3(t4) : D2(void 0, t4), function(n3) {
    var t5 = (f4.__N || f4.__)[0], r3 = f4.t(t5, n3);
    o2(t5, r3) || (f4.__N = [r3, f4.__[1]], f4.__c.setState({}));
  }], f4.__c = r2, r2.__f || (r2.__f = true, r2.shouldComponentUpdate = (i3 = r2.shouldComponentUpdate, function(n3, t5, r3) {
    var u4 = this.__H;
    if (!u4) return true;
    var f5 = false, c3 = this.props != n3;
    if (u4.__.some(function(n4) {
      n4.__N && (f5 = true, o2(n4.__[0], n4.__N[0]) || (c3 = true));
    }), i3) {
      var e3 = i3.call(this, n3, t5, r3);
      return f5 ? e3 || c3 : e3;
    }
    return !f5 || c3;
  }))), f4.__;
}
function y2(n2, t4) {
  var u3 = m2(3);
  !e2.__s && C2(u3.__H, t4) && (u3.__P = true, u3.__ = n2, u3.u = t4, r2.__H.__h.push(u3));
}
function d2(n2, t4) {
  var u3 = m2(4);
  !e2.__s && C2(u3.__H, t4) && (u3.__P = false, u3.__ = n2, u3.u = t4, r2.__h.push(u3));
}
function _2(n2) {
  return i2 = 5, A2(function() {
    return { current: n2 };
  }, []);
}
function A2(n2, t4) {
  var r3 = m2(7);
  return C2(r3.__H, t4) && (r3.__ = n2(), r3.__H = t4), r3.__;
}
function T2(n2) {
  var t4 = r2.context[n2.__c], u3 = m2(9);
  return u3.c = n2, t4 ? (null == u3.__ && (u3.__ = true, t4.sub(r2)), t4.props.value) : n2.__;
}
function j2() {
  for (var n2 = m2(11), t4 = r2.__v; !n2.__; ) {
    var u3 = t4.__c || t4, o4 = u3.__m || !t4.__ && (u3.__m = ["P0", 0]);
    o4 && (n2.__ = o4[0] + "-" + o4[1]++), t4 = t4.__;
  }
  return n2.__;
}
function x2(n2) {
  for (var t4, r3 = [], u3 = function() {
    try {
      z2(t4);
    } catch (u4) {
      n2 ? e2.__e(u4, { __: (t4 = t4.__P) && t4.__v }) : (t4.__c = function() {
        throw u4;
      }, r3.push(t4));
    }
  }; t4 = c2.shift(); ) u3();
  c2 = r3;
}
function O2() {
  var n2;
  do {
    for (x2(1); n2 = f2.shift(); ) {
      var t4 = n2.__H;
      if (n2.__P && t4) try {
        t4.__h.some(z2), t4.__h.some(B2), t4.__h = [];
      } catch (r3) {
        t4.__h = [], e2.__e(r3, n2.__v);
      }
    }
  } while (c2.length);
}
e2.__k = x2, e2.__r = function(n2) {
  a2 && a2(n2);
  var u3 = n2.__c, o4 = u3.__H;
  o4 && (r2 == u3 ? u3.__h = [] : (o4.__h.some(z2), o4.__h.some(B2)), o4.__h = [], o4.__.some(function(n3) {
    n3.__N && (n3.__ = n3.__N), n3.u = n3.__N = void 0;
  })), r2 = u3, t2 = 0;
}, e2.diffed = function(n2) {
  v2 && v2(n2);
  var t4 = n2.__c;
  t4 && t4.__H && (t4.__H.__h.length && k2(f2.push(t4)), t4.__H.__.some(function(n3) {
    n3.u && (n3.__H = n3.u);
  })), r2 = null;
}, e2.__c = function(n2, t4) {
  t4.some(function(n3) {
    try {
      n3.__h.some(z2), n3.__h = n3.__h.filter(function(n4) {
        return !n4.__ || B2(n4);
      });
    } catch (t5) {
      n3.__h = [function() {
        throw t5;
      }];
    }
  }), l2 && l2(n2, t4);
}, e2.unmount = function(n2) {
  h2 && h2(n2);
  var t4, r3, u3 = n2.__c;
  u3 && u3.__H && (u3.__H.__.some(function(u4) {
    try {
      if (u4.__P && u4.__c) {
        if (void 0 === r3) {
          for (r3 = n2.__; r3 && (!r3.__c || !r3.__c.__P); ) r3 = r3.__;
          r3 = r3 && r3.__c;
        }
        u4.__P = r3, k2(c2.push(u4));
      } else z2(u4);
    } catch (n3) {
      t4 = n3;
    }
  }), u3.__H = void 0, t4 && e2.__e(t4, u3.__v));
};
var P2 = "function" == typeof requestAnimationFrame;
function g2(n2) {
  var t4 = function() {
    clearTimeout(r3), P2 && cancelAnimationFrame(u3), setTimeout(n2);
  }, r3 = setTimeout(t4, 35), u3 = P2 && requestAnimationFrame(t4);
}
function k2(n2) {
  1 != n2 && u2 == e2.requestAnimationFrame || ((u2 = e2.requestAnimationFrame) || g2)(O2);
}
function z2(n2) {
  var t4 = n2.__c;
  "function" == typeof t4 && (n2.__c = void 0, t4());
}
function B2(n2) {
  n2.__c = n2.__();
}
function C2(n2, t4) {
  return !n2 || n2.length != t4.length || t4.some(function(t5, r3) {
    return !o2(t5, n2[r3]);
  });
}
function D2(n2, t4) {
  return "function" == typeof t4 ? t4(n2) : t4;
}

// node_modules/preact/compat/dist/compat.mjs
var w3 = Object.assign;
function R(n2, t4) {
  for (var e3 in n2) if ("__source" != e3 && n2[e3] !== t4[e3]) return true;
  for (var r3 in t4) if ("__source" != r3 && !(r3 in n2)) return true;
  return false;
}
var x3 = /^(-|f[lo].*[^se]$|g.{5,}[^ps]$|z|o[pr]|(W.{5})?[lL]i.*(t|mp)$|an|(bo|s).{4}Im|sca|m.{6}[ds]|ta|c.*[st]$|wido|ini|asp|fill|st)/;
function A3(n2, t4) {
  function r3(n3) {
    var e3 = this.props.ref;
    return e3 != n3.ref && e3 && ("function" == typeof e3 ? e3(null) : e3.current = null), t4 ? !t4(this.props, n3) || e3 != n3.ref : R(this.props, n3);
  }
  function u3(t5) {
    return this.shouldComponentUpdate = r3, k(n2, t5);
  }
  return u3.displayName = "Memo(" + (n2.displayName || n2.name) + ")", u3.prototype.isReactComponent = true, u3.type = n2, u3;
}
var P3 = /* @__PURE__ */ Symbol.for("react.element");
var $2 = /^(?:accent|alignment|arabic|baseline|cap|clip(?!PathU)|color|dominant|fill|flood|font|glyph(?!R)|horiz|image(?!S)|letter|lighting|marker(?!H|W|U)|overline|paint|pointer|shape|stop|strikethrough|stroke|text(?!L)|transform|underline|unicode|units|v|vector|vert|word|writing|x(?!C))[A-Z]/;
var z3 = /[A-Z0-9]/g;
var H2 = typeof document < "u";
var Y = function(n2) {
  return /fil|che|rad/.test(n2);
};
x.prototype.isReactComponent = true, ["componentWillMount", "componentWillReceiveProps", "componentWillUpdate"].forEach(function(n2) {
  Object.defineProperty(x.prototype, n2, { configurable: true, get: function() {
    return this["UNSAFE_" + n2];
  }, set: function(t4) {
    Object.defineProperty(this, n2, { configurable: true, writable: true, value: t4 });
  } });
});
var J2 = n.event;
n.event = function(n2) {
  return J2 && (n2 = J2(n2)), n2.persist = function() {
  }, n2.isPropagationStopped = function() {
    return this.cancelBubble;
  }, n2.isDefaultPrevented = function() {
    return this.defaultPrevented;
  }, n2.nativeEvent = n2;
};
var K2 = { configurable: true, get: function() {
  return this.class;
} };
var Q2 = n.vnode;
n.vnode = function(t4) {
  if ("string" == typeof t4.type) !(function(t5) {
    var e4 = t5.props, r4 = t5.type, u3 = {}, i3 = -1 == r4.indexOf("-");
    for (var o4 in e4) {
      var f4 = e4[o4];
      if (!("value" == o4 && "defaultValue" in e4 && null == f4 || H2 && "children" == o4 && "noscript" == r4 || "class" == o4 || "className" == o4)) {
        if ("style" == o4 && f4 && f4.constructor == Object) {
          var l3 = void 0;
          for (var a7 in f4) "number" != typeof f4[a7] || x3.test(a7) || (l3 || (l3 = f4 = w3({}, f4)), f4[a7] += "px");
        } else if ("defaultValue" == o4 && "value" in e4 && null == e4.value) o4 = "value";
        else if ("download" == o4 && true === f4) f4 = "";
        else if ("translate" == o4 && "no" === f4) f4 = false;
        else if ("o" == o4[0] && "n" == o4[1]) {
          var c3 = o4.toLowerCase();
          "ondoubleclick" == c3 ? o4 = "ondblclick" : "onchange" != c3 || "input" != r4 && "textarea" != r4 || Y(e4.type) ? "onfocus" == c3 ? o4 = "onfocusin" : "onblur" == c3 && (o4 = "onfocusout") : c3 = o4 = "oninput", "oninput" == c3 && u3[o4 = c3] && (o4 = "oninputCapture");
        } else i3 && "children" != o4 && $2.test(o4) ? o4 = o4.replace(z3, "-$&").toLowerCase() : null === f4 && (f4 = void 0);
        u3[o4] = f4;
      }
    }
    "select" == r4 && (function(t6, e5) {
      var r5 = null != e5.defaultValue ? e5.defaultValue : e5.multiple && Array.isArray(e5.value) ? e5.value : null;
      null != r5 && (e5.value = q(t6.children).forEach(function(n2) {
        n2.props.selected = e5.multiple ? -1 != r5.indexOf(n2.props.value) : r5 == n2.props.value;
      }));
    })(e4, u3), e4.class && !e4.className ? (u3.class = e4.class, Object.defineProperty(u3, "className", K2)) : e4.className && (u3.class = u3.className = e4.className), t5.props = u3;
  })(t4);
  else if ("function" == typeof t4.type && ("ref" in t4.props && "prototype" in t4.type && t4.type.prototype.render && (t4.ref = t4.props.ref, delete t4.props.ref), t4.type.defaultProps)) {
    var e3 = w3({}, t4.props);
    for (var r3 in t4.type.defaultProps) void 0 === e3[r3] && (e3[r3] = t4.type.defaultProps[r3]);
    t4.props = e3;
  }
  t4.ref && !("ref" in t4.props) && Object.defineProperty(t4.props, "ref", { value: t4.ref, configurable: true, writable: true }), t4.$$typeof = P3, Q2 && Q2(t4);
};

// node_modules/preact/jsx-runtime/dist/jsxRuntime.mjs
var f3 = /* @__PURE__ */ Symbol.for("pv");
var o3 = 0;
function a3(t4, e3, n2, u3, a7, i3) {
  e3 || (e3 = {});
  var c3, l3, p3 = e3;
  if ("ref" in p3 && "function" != typeof t4) for (l3 in p3 = {}, e3) "ref" == l3 ? c3 = e3[l3] : p3[l3] = e3[l3];
  var s3 = { type: t4, props: p3, key: n2, ref: c3, __k: null, __: null, __b: 0, __e: null, __c: null, constructor: f3, __v: --o3, __i: -1, __u: 0 };
  return (a7 || i3) && (s3.__source = a7, s3.__self = i3), n.vnode && n.vnode(s3), s3;
}

// ../sdk/react/src/context/navigation.tsx
var NavigationContext = Q(void 0);
function Link({ to, ...attributes }) {
  const navigation2 = T2(NavigationContext);
  if (!navigation2) {
    return null;
  }
  return "hrefOf" in navigation2 ? /* @__PURE__ */ a3("a", { ...attributes, href: navigation2.hrefOf(to) }) : /* @__PURE__ */ a3(
    "button",
    {
      ...attributes,
      type: "button",
      onClick: () => {
        navigation2.go(to);
      }
    }
  );
}

// ../sdk/react/src/ui/observable.ts
function useStore(store) {
  const [, setVersion] = s2(0);
  d2(() => {
    const changed = () => {
      setVersion((version) => version + 1);
    };
    changed();
    return store?.subscribe(changed);
  }, [store]);
}
var Observable = class {
  #value;
  #listeners = /* @__PURE__ */ new Set();
  constructor(value) {
    this.#value = value;
  }
  get value() {
    return this.#value;
  }
  set value(value) {
    this.#value = value;
    for (const listener of [...this.#listeners]) {
      listener();
    }
  }
  get isWatched() {
    return this.#listeners.size > 0;
  }
  subscribe = (listener) => {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  };
};

// ../sdk/react/src/files/attachments.ts
var FILES_MAX = 10;
var keys = 0;
var Attachments = class extends Observable {
  /** True if the user has pressed send and the message is waiting for its uploads. */
  isSendPending = false;
  /** Sends the message with its current text. */
  send;
  /** Set while a voice message is being recorded. */
  stopRecording;
  #owner;
  constructor(owner) {
    super([]);
    this.#owner = owner;
  }
  get isFull() {
    return this.value.length >= FILES_MAX;
  }
  add(files) {
    this.cancelSend();
    for (const content of files) {
      if (this.isFull) {
        this.#owner.showNotice((t4) => t4.tooManyFiles(FILES_MAX));
        break;
      }
      this.value = [...this.value, { key: keys++, content, abort: new AbortController(), state: "waiting", bytes: 0 }];
    }
    this.#owner.uploadNext();
  }
  remove(attachment) {
    attachment.abort.abort();
    this.isSendPending = false;
    this.value = this.value.filter((one) => one !== attachment);
  }
  /** Cancels the pending send, so that the message is a draft again. */
  cancelSend() {
    this.isSendPending = false;
    this.value = [...this.value];
  }
  retry(attachment) {
    this.change(attachment, { state: "waiting", bytes: 0 });
    this.#owner.uploadNext();
  }
  /**
   * Removes and returns the uploaded files. Returns `undefined` if some are not uploaded yet; `send` is then called
   * when they are, unless one fails.
   */
  take() {
    if (this.stopRecording) {
      this.stopRecording();
      this.cancelSend();
      return void 0;
    }
    const files = this.value.flatMap(({ file }) => file ?? []);
    const isReady = files.length === this.value.length;
    const hasFailed = this.value.some(({ state }) => state === "failed");
    if (hasFailed) {
      this.#owner.showNotice((t4) => t4.uploadsFailed);
    }
    this.isSendPending = !isReady && !hasFailed;
    this.value = isReady ? [] : this.value;
    return isReady ? files : void 0;
  }
  change(attachment, change) {
    Object.assign(attachment, change);
    this.value = [...this.value];
  }
};

// ../sdk/react/src/files/uploads.ts
var UPLOADS_MAX = 2;
var Uploads = class {
  constructor(chat2, showNotice2) {
    this.chat = chat2;
    this.showNotice = showNotice2;
  }
  chat;
  showNotice;
  /** The attachments by room or thread. An entry exists while it has files or its composer is shown. */
  #byDraft = /* @__PURE__ */ new Map();
  #running = 0;
  get hasAttachments() {
    return [...this.#byDraft.values()].some(({ value }) => value.length > 0);
  }
  of(draftId) {
    const attachments = this.#byDraft.get(draftId) ?? new Attachments(this);
    this.#byDraft.set(draftId, attachments);
    return attachments;
  }
  /** Drops the entry of a composer that has been closed, unless it has files. */
  leave(draftId) {
    const attachments = this.#byDraft.get(draftId);
    queueMicrotask(() => {
      if (attachments?.value.length === 0 && !attachments.isWatched) {
        this.#byDraft.delete(draftId);
      }
    });
  }
  /** Drops all attachments, and aborts their uploads. */
  clear() {
    for (const attachments of this.#byDraft.values()) {
      for (const attachment of attachments.value) {
        attachments.remove(attachment);
      }
    }
    this.#byDraft.clear();
  }
  uploadNext() {
    for (const attachments of this.#byDraft.values()) {
      for (const attachment of attachments.value) {
        if (attachment.state === "waiting" && this.#running < UPLOADS_MAX) {
          void this.#upload(attachments, attachment);
        }
      }
    }
  }
  async #upload(attachments, attachment) {
    this.#running += 1;
    attachments.change(attachment, { state: "uploading" });
    try {
      const file = await this.chat.files.upload(attachment.content, {
        signal: attachment.abort.signal,
        onProgress: (bytes2) => {
          attachments.change(attachment, { bytes: bytes2 });
        }
      });
      attachments.change(attachment, { state: "stored", file });
    } catch (error) {
      attachments.change(attachment, { state: "failed", error });
    }
    this.#running -= 1;
    this.uploadNext();
    if (attachments.isSendPending) {
      attachments.send?.();
    }
  }
};

// ../sdk/react/src/context/state.ts
var NOTICE_MS = 6e3;
var WATCHED_MAX = 500;
var BATCH_MS = 300;
var UiState = class {
  constructor(chat2) {
    this.chat = chat2;
    this.uploads = new Uploads(chat2, (text) => {
      this.showNotice(text);
    });
  }
  chat;
  dialog = new Observable(void 0);
  notice = new Observable(void 0);
  /** The message that the user is editing. */
  editing = new Observable(void 0);
  /** The error of the last `connect()`, if it failed. */
  connectError = new Observable(void 0);
  uploads;
  #hasConnected = false;
  #noticeTimer;
  #watched = [];
  #watchTimer;
  /** Connects a chat that the app has not connected itself. Later calls do nothing, so that `chat.close()` holds. */
  connectOnce() {
    if (!this.#hasConnected && this.chat.status === "closed") {
      this.connect();
    }
    this.#hasConnected = true;
  }
  connect() {
    this.connectError.value = void 0;
    this.chat.resume().catch((error) => {
      this.connectError.value = error;
    });
  }
  /** Shows a notice that disappears by itself. */
  showNotice(text) {
    this.notice.value = text;
    clearTimeout(this.#noticeTimer);
    this.#noticeTimer = setTimeout(() => {
      this.notice.value = void 0;
    }, NOTICE_MS);
  }
  /** Opens the editor of a message, or closes it if `seq` is undefined. */
  edit(room, seq) {
    this.editing.value = seq === void 0 ? void 0 : { room, seq };
  }
  /** Adds these users to those whose presence is shown. */
  watchPresence(users) {
    this.#watched = [.../* @__PURE__ */ new Set([...users, ...this.#watched])].slice(0, WATCHED_MAX);
    clearTimeout(this.#watchTimer);
    this.#watchTimer = setTimeout(() => {
      this.chat.watchPresence(this.#watched);
    }, BATCH_MS);
  }
};

// ../sdk/typescript/src/error.ts
var QuorateError = class extends Error {
  name = "QuorateError";
  code;
  /** The HTTP status, or 0 if no node responded. */
  status;
  detail;
  /** The id of the request in the node's log. Empty if no node responded. */
  requestId;
  /** Whether the same request may succeed later. */
  retryable;
  /** `unknown`: the write may have been applied. Repeating it with the same key or `client_id` is safe. */
  outcome;
  /**
   * Tells apart errors with the same code: `quota`, `slow_mode`, `suspended`, `read_only`, `check`, `second_factor`,
   * `confirmation` or `guesses`.
   */
  cause;
  /** For `quota`, `slow_mode` and `guesses`, how long to wait before the request can succeed. */
  retryAfterMs;
  constructor(problem, retryAfterMs) {
    super(problem.detail === "" ? problem.title : problem.detail);
    this.code = problem.code ?? "unreachable";
    this.status = problem.status ?? 0;
    this.detail = problem.detail;
    this.requestId = problem.request_id ?? "";
    this.retryable = problem.retryable ?? true;
    this.outcome = problem.outcome === "unknown" ? "unknown" : "not_applied";
    this.cause = problem.cause ?? void 0;
    this.retryAfterMs = retryAfterMs;
  }
};
function hasCode(error, code) {
  return error instanceof QuorateError && error.code === code;
}
function isRefusal(error) {
  return error instanceof QuorateError && (!error.retryable || error.cause !== void 0);
}

// ../sdk/typescript/src/client/nodes.ts
var PAUSE_MIN_MS = 10;
var PAUSE_GROWTH = 1.5;
var PAUSE_MAX_MS = 1e3;
var Nodes = class {
  #nodes;
  #preferred;
  /** Puts the nodes in a random order, so that clients spread evenly, at first and when their node dies. */
  constructor(urls, random2) {
    const nodes = shuffled([...new Set(urls.map(parse))], random2).map((url) => ({ url, failures: 0, notBefore: 0 }));
    const [preferred] = nodes;
    if (!preferred) {
      throw new TypeError("nodes: name the URL of at least one node");
    }
    this.#nodes = nodes;
    this.#preferred = preferred;
  }
  get preferred() {
    return this.#preferred.url;
  }
  /**
   * Returns the next node and how long to wait for it: the node that responded last, else the first to leave back-off.
   */
  choose(now) {
    const start = this.#nodes.indexOf(this.#preferred);
    const rotated = [...this.#nodes.slice(start), ...this.#nodes.slice(0, start)];
    const node = rotated.reduce((best, other) => Math.max(other.notBefore, now) < best.notBefore ? other : best);
    return { node, waitMs: Math.max(0, node.notBefore - now) };
  }
  except(node) {
    return this.#nodes.filter((other) => other !== node);
  }
  succeeded(node) {
    node.failures = 0;
    node.notBefore = 0;
    this.#preferred = node;
  }
  failed(node, now, retryAfterMs, random2) {
    const pauseMs = Math.max(retryAfterMs, backoffMs(node.failures, random2));
    node.failures += 1;
    node.notBefore = Math.max(node.notBefore, now + pauseMs);
  }
};
function backoffMs(failures, random2, maxMs = PAUSE_MAX_MS) {
  return Math.min(PAUSE_MIN_MS * PAUSE_GROWTH ** failures, maxMs) * (0.5 + random2 / 2);
}
function shuffled(items, random2) {
  const drawn = [];
  for (let rest = random2; items.length > 0; rest %= 1) {
    rest *= items.length;
    drawn.push(...items.splice(Math.min(Math.floor(rest), items.length - 1), 1));
  }
  return drawn;
}
function parse(text) {
  const url = URL.canParse(text) ? new URL(text) : void 0;
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    throw new TypeError(`nodes: ${JSON.stringify(text)} is not the URL of a node, such as https://chat.example.org`);
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

// ../sdk/typescript/src/client/path.ts
function pathOf(template, names = {}, query = {}) {
  const path = template.replace(/\{(\w+)\}/g, (_4, key) => {
    const name = String(names[key] ?? "");
    if (name === "" || name === "." || name === "..") {
      throw new TypeError(`${key}: ${JSON.stringify(name)} cannot be used in a path`);
    }
    return encodeURIComponent(name);
  });
  const parameters = Object.entries(query).flatMap(
    ([key, value = []]) => [value].flat().map((one) => `${encodeURIComponent(key)}=${encodeURIComponent(one)}`)
  );
  return parameters.length === 0 ? path : `${path}?${parameters.join("&")}`;
}

// ../sdk/typescript/src/client/sse.ts
var FRAME_LENGTH_MAX = 32 * 2 ** 20;
var SseDecoder = class {
  #rest = "";
  #event = "";
  #id;
  #data = [];
  #length = 0;
  /** Appends text and returns the frames that it completes. */
  push(text) {
    const lines = (this.#rest + text).split("\n");
    this.#rest = lines.pop() ?? "";
    this.#length += text.length;
    if (this.#length > FRAME_LENGTH_MAX) {
      throw new RangeError(`an event has more than ${FRAME_LENGTH_MAX} characters`);
    }
    const frames = [];
    for (const line of lines) {
      const content = line.endsWith("\r") ? line.slice(0, -1) : line;
      if (content !== "") {
        this.#field(content);
      } else {
        if (this.#data.length > 0) {
          frames.push({ event: this.#event || "message", id: this.#id, data: this.#data.join("\n") });
        }
        this.#event = "";
        this.#id = void 0;
        this.#data = [];
        this.#length = this.#rest.length;
      }
    }
    return frames;
  }
  #field(line) {
    const colon = line.indexOf(":");
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
    if (name === "event") {
      this.#event = value;
    } else if (name === "id") {
      this.#id = value;
    } else if (name === "data") {
      this.#data.push(value);
    }
  }
};

// ../sdk/typescript/src/util/time.ts
async function sleep(ms, signal) {
  signal?.throwIfAborted();
  await new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal?.addEventListener("abort", done, { once: true });
  });
  signal?.throwIfAborted();
}
function onOnline(listener) {
  const page = globalThis;
  page.addEventListener?.("online", listener);
  return () => page.removeEventListener?.("online", listener);
}
function onFreezeChange(listener) {
  const page = globalThis;
  const listening = new AbortController();
  for (const name of ["freeze", "resume"]) {
    page.document?.addEventListener(
      name,
      () => {
        listener(name === "freeze");
      },
      { signal: listening.signal }
    );
  }
  return () => {
    listening.abort();
  };
}

// ../sdk/typescript/src/chat/feed.ts
var SILENT_MS_MAX = 2e4;
var CHECK_INTERVAL_MS = 2e3;
var PAUSE_MAX_MS2 = 1e4;
var RECONNECT_JITTER_MS = 300;
var Feed = class {
  #quorate;
  #handlers;
  #position;
  #presence;
  #stream;
  #isFrozen = false;
  /** Aborted to cut short the pause before the next connection. */
  #pause = new AbortController();
  constructor(quorate2, position, presence, handlers) {
    this.#quorate = quorate2;
    this.#position = position;
    this.#presence = presence;
    this.#handlers = handlers;
  }
  /** Sets the users whose presence the feed reports. This reconnects, because the list is part of the request. */
  watch(presence) {
    this.#presence = presence;
    this.reconnect();
  }
  reconnect() {
    this.#pause.abort();
    this.#stream?.close();
  }
  /**
   * Runs until the signal aborts. Throws if the nodes refuse the stream: the position has expired (410), or the user is
   * signed out or suspended.
   */
  async run(signal) {
    const reconnect = () => {
      this.reconnect();
    };
    signal.addEventListener("abort", reconnect);
    const stop = onOnline(reconnect);
    const stopFreezing = onFreezeChange((isFrozen) => {
      this.#isFrozen = isFrozen;
      reconnect();
    });
    try {
      for (let failures = 0; ; ) {
        this.#pause = new AbortController();
        const hasReceived = !this.#isFrozen && await this.#readConnection(signal);
        if (signal.aborted) {
          return;
        }
        this.#handlers.connected(false);
        failures = hasReceived ? 0 : failures + 1;
        const pauseMs = hasReceived ? RECONNECT_JITTER_MS * Math.random() : backoffMs(failures + 5, Math.random(), PAUSE_MAX_MS2);
        await sleep(pauseMs, this.#pause.signal).catch(() => void 0);
      }
    } finally {
      signal.removeEventListener("abort", reconnect);
      stop();
      stopFreezing();
    }
  }
  /** Reads one connection until it ends. Returns whether any event arrived. */
  async #readConnection(signal) {
    const presence = this.#presence;
    let stream;
    try {
      stream = await this.#open(presence, signal);
    } catch (error) {
      if (isRefusal(error) || !(error instanceof QuorateError)) {
        throw error;
      }
      return false;
    }
    this.#stream = stream;
    if (presence !== this.#presence || this.#isFrozen) {
      stream.close();
    }
    let receivedAt = Date.now();
    let hasReceived = false;
    const silenceCheck = setInterval(() => {
      if (Date.now() - receivedAt > SILENT_MS_MAX) {
        stream.close();
      }
    }, CHECK_INTERVAL_MS);
    try {
      const [text, frames] = [new TextDecoder(), new SseDecoder()];
      for (; ; ) {
        const chunk = await stream.chunks.read().catch(() => void 0);
        if (!chunk?.value || signal.aborted) {
          return hasReceived;
        }
        receivedAt = Date.now();
        const events = frames.push(text.decode(chunk.value, { stream: true })).map(({ event, id, data }) => ({ event, position: id, data: JSON.parse(data) }));
        if (events.length > 0) {
          if (!hasReceived) {
            hasReceived = true;
            this.#handlers.connected(true);
          }
          this.#deliver(events);
        }
      }
    } finally {
      clearInterval(silenceCheck);
      this.#stream = void 0;
      stream.close();
      if (!this.#pause.signal.aborted) {
        stream.lost();
      }
    }
  }
  async #open(presence, signal) {
    const open2 = (extras) => this.#quorate.openStream(pathOf("/v1/stream", {}, { position: this.#position, presence, with: extras }), signal);
    try {
      return await open2("deltas,signals");
    } catch (error) {
      if (!hasCode(error, "bad_request")) {
        throw error;
      }
      return open2();
    }
  }
  #deliver(events) {
    this.#handlers.apply(events);
    for (const { event, position } of events) {
      if (event === "expired") {
        throw new QuorateError({
          code: "position_expired",
          status: 410,
          detail: "the position is no longer kept",
          retryable: false
        });
      }
      this.#position = position ?? this.#position;
    }
  }
};

// ../sdk/typescript/src/chat/people.ts
var PROFILES_MAX = 5e3;
var LOOKUP_MAX = 100;
var People = class {
  #quorate;
  #changed;
  #profiles = /* @__PURE__ */ new Map();
  #queued = /* @__PURE__ */ new Set();
  #presence = /* @__PURE__ */ new Map();
  constructor(quorate2, changed) {
    this.#quorate = quorate2;
    this.#changed = changed;
  }
  /** Returns a cached profile by id or current name. Missing profiles are collected and loaded in one batch. */
  get(key) {
    const profile = this.#profiles.get(key) ?? { user: void 0, isStale: true };
    this.#profiles.delete(key);
    this.#profiles.set(key, profile);
    if (profile.isStale) {
      profile.isStale = false;
      if (this.#queued.size === 0) {
        queueMicrotask(() => void this.#loadQueued());
      }
      this.#queued.add(key);
    }
    return profile.user;
  }
  presence(user) {
    return this.#presence.get(user);
  }
  apply(event) {
    if ("all" in event) {
      for (const profile of this.#profiles.values()) {
        profile.isStale = true;
      }
    } else {
      for (const [key, { user }] of this.#profiles) {
        if (user?.id === event.id) {
          this.#profiles.set(key, { user: event, isStale: false });
        }
      }
    }
    this.#changed();
  }
  /** Drops a user's profile, so that its next use loads it again. */
  forget(id) {
    if (this.#profiles.get(id)?.user) {
      this.#profiles.delete(id);
      this.#changed();
    }
  }
  /** Forgets which users were not found. The policy may have hidden them until they shared a room with the user. */
  forgetMissing() {
    const missing = [...this.#profiles.values()].filter(({ user, isStale }) => user === void 0 && !isStale);
    for (const profile of missing) {
      profile.isStale = true;
    }
    if (missing.length > 0) {
      this.#changed();
    }
  }
  applyPresence(presence) {
    this.#presence.set(presence.user, presence);
    this.#changed();
  }
  /** Drops the presence of all users except these. */
  watch(users) {
    for (const user of this.#presence.keys()) {
      if (!users.includes(user)) {
        this.#presence.delete(user);
      }
    }
  }
  clear() {
    this.#profiles.clear();
    this.#presence.clear();
  }
  async #loadQueued() {
    const queued = [...this.#queued];
    this.#queued.clear();
    for (let start = 0; start < queued.length; start += LOOKUP_MAX) {
      const keys2 = queued.slice(start, start + LOOKUP_MAX);
      const name = keys2.filter((key) => typeof key === "string");
      const id = keys2.filter((key) => typeof key === "number");
      try {
        const { users } = await this.#quorate.get("/v1/users", { query: { name, id } });
        for (const key of keys2) {
          const user = users.find((one) => one.id === key || one.user === key);
          this.#profiles.set(key, { user, isStale: false });
        }
      } catch (error) {
        for (const key of keys2) {
          this.#profiles.set(key, { user: this.#profiles.get(key)?.user, isStale: !isRefusal(error) });
        }
      }
    }
    while (this.#profiles.size > PROFILES_MAX) {
      const [oldest] = this.#profiles.keys();
      this.#profiles.delete(oldest ?? "");
    }
    this.#changed();
  }
};

// ../sdk/typescript/src/client/paginate.ts
var PAGE_MAX = 500;
async function* paginate(read, entriesOf) {
  let cursor;
  do {
    const page = await read({ cursor, limit: PAGE_MAX });
    yield* entriesOf(page);
    cursor = page.next_cursor;
  } while (cursor !== void 0);
}

// ../sdk/typescript/src/client/admin.ts
var Admin = class {
  #quorate;
  /** @internal */
  constructor(quorate2) {
    this.#quorate = quorate2;
  }
  policy(options = {}) {
    return this.#quorate.get("/v1/policy", options);
  }
  /** Changes the given values and keeps the others. */
  updatePolicy(change, options = {}) {
    return this.#quorate.patch("/v1/policy", { ...options, body: change });
  }
  async setGuest(user, guest, options = {}) {
    await this.#quorate.patch("/v1/users/{user}", { ...options, path: { user }, body: { guest } });
  }
  /** Marks a user as a bot, which may have a consumer group with its own name. */
  async setBot(user, bot, options = {}) {
    await this.#quorate.patch("/v1/users/{user}", { ...options, path: { user }, body: { bot } });
  }
  /** Pauses all that acts in the user's name. */
  async suspend(user, { reason, until }, options = {}) {
    const body = { reason, until: until instanceof Date ? until.toISOString() : until };
    await this.#quorate.put("/v1/users/{user}/suspension", { ...options, path: { user }, body });
  }
  async unsuspend(user, options = {}) {
    await this.#quorate.delete("/v1/users/{user}/suspension", { ...options, path: { user } });
  }
  suspensions(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/suspensions", { ...options, query }),
      ({ suspensions }) => suspensions
    );
  }
  /** Starts to remove the user and all that they made. `erasures()` shows the progress. */
  async erase(user, { id, ...options } = {}) {
    await this.#quorate.delete("/v1/users/{user}", { ...options, path: { user }, query: { erase: "true", id } });
  }
  /** Yields the running and the finished erasures. A finished one has `done_at`. */
  erasures(options = {}) {
    return paginate(
      (query) => this.#quorate.get("/v1/erasures", { ...options, query }),
      ({ erasures }) => erasures
    );
  }
};

// ../sdk/typescript/src/client/export.ts
async function exportUser(quorate2, user, { signal = new AbortController().signal }) {
  const path = pathOf("/v1/users/{user}/export", { user });
  const stream = await quorate2.openStream(path, signal, { canResume: false });
  return new ReadableStream({
    async pull(zip) {
      const { value } = await stream.chunks.read().catch((error) => {
        stream.close();
        signal.throwIfAborted();
        throw new QuorateError({ detail: `the export is incomplete: ${String(error)}` });
      });
      if (value) {
        zip.enqueue(value);
      } else {
        stream.close();
        zip.close();
      }
    },
    cancel() {
      stream.close();
    }
  });
}

// ../sdk/typescript/src/util/store.ts
var Store = class {
  #listeners = /* @__PURE__ */ new Set();
  /** Calls the listener after every change, until the returned function is called. */
  subscribe = (listener) => {
    const entry = { callback: listener };
    this.#listeners.add(entry);
    return () => {
      this.#listeners.delete(entry);
    };
  };
  /** @internal */
  get isWatched() {
    return this.#listeners.size > 0;
  }
  /** @internal */
  notify() {
    for (const { callback } of [...this.#listeners]) {
      runCallback(callback);
    }
  }
};
var ChangeBatcher = class {
  #changed = /* @__PURE__ */ new Set();
  #depth = 0;
  add(store) {
    this.#changed.add(store);
    this.#flush();
  }
  batch(work) {
    this.#depth += 1;
    try {
      return work();
    } finally {
      this.#depth -= 1;
      this.#flush();
    }
  }
  #flush() {
    if (this.#depth > 0) {
      return;
    }
    const changed = [...this.#changed];
    this.#changed.clear();
    for (const store of changed) {
      store.notify();
    }
  }
};
function evictUnwatched(stores, max) {
  const newest = [...stores.keys()].at(-1);
  for (const [key, store] of stores) {
    if (stores.size <= max) {
      return;
    }
    if (!store.isWatched && key !== newest) {
      stores.delete(key);
    }
  }
}
function runCallback(call) {
  try {
    call();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

// ../sdk/typescript/src/client/transfer.ts
var CHUNK_BYTES = 64 * 1024;
function uploadTransfer(content, progress) {
  return (url, attempt, moved) => {
    progress(0, content.size);
    const send = "XMLHttpRequest" in globalThis ? sendInBrowser : sendAsStream;
    return send(url, attempt, content, (bytes2) => {
      moved();
      progress(bytes2, content.size);
    });
  };
}
function downloadTransfer(progress) {
  return async (url, attempt, moved) => {
    const response = await fetch(url, attempt);
    if (!response.ok || !response.body) {
      return response;
    }
    const total = Number(response.headers.get("content-length"));
    let bytes2 = 0;
    const counted = new TransformStream({
      transform(chunk, next) {
        bytes2 += chunk.length;
        moved();
        progress(bytes2, total);
        next.enqueue(chunk);
      }
    });
    return new Response(response.body.pipeThrough(counted), response);
  };
}
async function sendInBrowser(url, attempt, content, sent) {
  const request = new XMLHttpRequest();
  request.open(attempt.method, url);
  for (const [name, value] of Object.entries(attempt.headers)) {
    request.setRequestHeader(name, value);
  }
  request.upload.onprogress = ({ loaded }) => {
    sent(loaded);
  };
  attempt.signal.addEventListener("abort", () => {
    request.abort();
  });
  await new Promise((ended) => {
    request.onloadend = ended;
    request.send(content);
  });
  if (request.status === 0) {
    throw new TypeError("the connection was lost");
  }
  const headers = new Headers();
  for (const [, name = "", value = ""] of request.getAllResponseHeaders().matchAll(/^([^:\s]+): (.*)$/gm)) {
    headers.append(name, value);
  }
  return new Response(request.responseText, { status: request.status, statusText: request.statusText, headers });
}
function sendAsStream(url, attempt, content, sent) {
  let bytes2 = 0;
  const body = new ReadableStream({
    async pull(stream) {
      if (bytes2 === content.size || attempt.signal.aborted) {
        stream.close();
        return;
      }
      const chunk = new Uint8Array(await content.slice(bytes2, bytes2 + CHUNK_BYTES).arrayBuffer());
      bytes2 += chunk.length;
      stream.enqueue(chunk);
      sent(bytes2);
    }
  });
  const headers = { ...attempt.headers, "content-length": String(content.size) };
  const streamed = { duplex: "half", redirect: "error", window: null };
  return fetch(url, { ...attempt, ...streamed, headers, body });
}

// ../sdk/typescript/src/client/files.ts
var LINKS_MAX = 1e3;
var LINK_CACHE_FRACTION = 0.8;
var LINK_CACHE_MAX_MS = 3e5;
var SILENCE_MS = 1e4;
var REPLICATED_BYTES_PER_MS = 5e3;
var Files = class {
  #quorate;
  #links = /* @__PURE__ */ new Map();
  /** @internal */
  constructor(quorate2) {
    this.#quorate = quorate2;
    quorate2.subscribe(() => {
      this.#links.clear();
    });
  }
  /**
   * Uploads a file, and resolves when a majority of the nodes has it. If the node fails, the upload restarts on
   * another.
   */
  async upload(content, options = {}) {
    const { name = content.name, signal } = options;
    await content.slice(0, 1).arrayBuffer();
    const response = await this.#quorate.transfer(
      "post",
      "/v1/files",
      { query: { name }, signal, headers: { "content-type": "application/octet-stream" } },
      uploadTransfer(content, progressOf(options)),
      SILENCE_MS + Math.round(content.size / REPLICATED_BYTES_PER_MS)
    );
    return JSON.parse(await response.text());
  }
  /** Downloads the whole file into memory. To stream it, `fetch` its link. */
  async download(id, options = {}) {
    const { width, height, signal } = options;
    const input = { path: { file: id }, query: { width, height }, signal };
    return this.#quorate.transfer("get", "/v1/files/{file}", input, downloadTransfer(progressOf(options)), SILENCE_MS);
  }
  /**
   * Returns a URL for `<img>`, `<audio>` or `<video>` on the node that responded last. It expires after a few minutes.
   */
  async link(id, { width, height, fresh = false } = {}) {
    const cached = this.#links.get(id);
    const isUsable = cached && (fresh ? cached.cachedUntil === Infinity : cached.cachedUntil > Date.now());
    const path = await (isUsable ? cached : this.#requestLink(id)).path;
    const size = Object.entries({ width, height }).map(
      ([side, pixels]) => pixels === void 0 ? "" : `&${side}=${pixels}`
    );
    return this.#quorate.node + path + size.join("");
  }
  /** Deletes a file, for its uploader and for admins. Messages then show it as `removed`. */
  async delete(id, options = {}) {
    await this.#quorate.delete("/v1/files/{file}", { ...options, path: { file: id } });
    this.#links.delete(id);
  }
  #requestLink(id) {
    const link = {
      cachedUntil: Infinity,
      path: this.#quorate.post("/v1/files/{file}/link", { path: { file: id } }).then(
        ({ url, expires_at }) => {
          const now = Date.now();
          link.cachedUntil = now + Math.min((Date.parse(expires_at) - now) * LINK_CACHE_FRACTION, LINK_CACHE_MAX_MS);
          return url;
        },
        (error) => {
          link.cachedUntil = 0;
          throw error;
        }
      )
    };
    this.#links.delete(id);
    this.#links.set(id, link);
    if (this.#links.size > LINKS_MAX) {
      const [oldest = ""] = this.#links.keys();
      this.#links.delete(oldest);
    }
    return link;
  }
};
function progressOf({ onProgress }) {
  return (bytes2, total) => {
    runCallback(() => onProgress?.(bytes2, total));
  };
}
function fileIds(files) {
  return files.map((file) => typeof file === "string" ? file : file.id);
}

// ../sdk/typescript/src/client/notifications.ts
var Notifications = class {
  #quorate;
  /** @internal */
  constructor(quorate2) {
    this.#quorate = quorate2;
  }
  rules() {
    return this.#quorate.get("/v1/me/notifications");
  }
  /** Replaces the rules, for all devices. */
  async setRules(rules) {
    await this.#quorate.put("/v1/me/notifications", { body: rules });
  }
  /** Returns the `applicationServerKey` for `pushManager.subscribe()`. */
  async publicKey() {
    return (await this.#quorate.get("/v1/push/key")).public_key;
  }
  async devices() {
    return (await this.#quorate.get("/v1/me/devices")).devices;
  }
  /**
   * Registers a webhook or a browser for notifications. `device` is any name; an existing device with it is replaced.
   */
  async setDevice(device2, target, options = {}) {
    const body = {
      ..."url" in target ? { url: target.url } : { web_push: subscriptionOf(target) },
      ...options.exclusive ? { exclusive: true } : {},
      ...options.atLeastOnce ? { at_least_once: true } : {}
    };
    await this.#quorate.put("/v1/me/devices/{device}/push", { path: { device: device2 }, body });
  }
  async removeDevice(device2, options = {}) {
    await this.#quorate.delete("/v1/me/devices/{device}/push", { ...options, path: { device: device2 } });
  }
};
function subscriptionOf({ endpoint, keys: { p256dh, auth } = {} }) {
  if (endpoint === void 0 || p256dh === void 0 || auth === void 0) {
    throw new TypeError("a device needs { url }, or what toJSON() of a PushSubscription gives");
  }
  return { endpoint, keys: { p256dh, auth } };
}

// ../sdk/typescript/src/client/position.ts
function laterPosition(one, other) {
  const [a7, b2] = [one, other].map((position) => position.split(".").map(Number));
  for (let index = 0; index < 3; index += 1) {
    const difference = (a7?.[index] ?? 0) - (b2?.[index] ?? 0);
    if (difference !== 0) {
      return difference > 0 ? one : other;
    }
  }
  return other;
}

// ../sdk/typescript/src/util/random.ts
function randomId() {
  const bytes2 = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes2, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

// ../sdk/typescript/src/client/search.ts
async function search(quorate2, q4, options) {
  const { before, after, signal, ...rest } = options;
  return quorate2.get("/v1/search", { query: { ...rest, q: q4, before: timeOf(before), after: timeOf(after) }, signal });
}
function timeOf(time) {
  return time instanceof Date ? time.toISOString() : time;
}

// ../sdk/typescript/src/util/base64.ts
function toBase64Url(bytes2) {
  const text = btoa(String.fromCharCode(...new Uint8Array(bytes2)));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
function fromBase64Url(text) {
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  return Uint8Array.from(binary, (char) => char.charCodeAt(0));
}

// ../sdk/typescript/src/client/webauthn.ts
async function createCredential(json) {
  const { challenge, user, excludeCredentials } = json;
  const publicKey = {
    ...json,
    challenge: fromBase64Url(challenge),
    user: decodeId(user),
    excludeCredentials: excludeCredentials.map(decodeId)
  };
  const credential = await navigator.credentials.create({ publicKey });
  const response = credential.response;
  return {
    rawId: toBase64Url(credential.rawId),
    response: {
      clientDataJSON: toBase64Url(response.clientDataJSON),
      attestationObject: toBase64Url(response.attestationObject)
    }
  };
}
async function getCredential(json) {
  const { challenge, allowCredentials } = json;
  const publicKey = {
    ...json,
    challenge: fromBase64Url(challenge),
    allowCredentials: allowCredentials.map(decodeId)
  };
  const credential = await navigator.credentials.get({ publicKey });
  const response = credential.response;
  return {
    rawId: toBase64Url(credential.rawId),
    response: {
      clientDataJSON: toBase64Url(response.clientDataJSON),
      authenticatorData: toBase64Url(response.authenticatorData),
      signature: toBase64Url(response.signature),
      userHandle: response.userHandle && toBase64Url(response.userHandle)
    }
  };
}
function decodeId(item) {
  return { ...item, id: fromBase64Url(item.id) };
}

// ../sdk/typescript/src/client/security.ts
var Security = class {
  #quorate;
  /** @internal */
  constructor(quorate2) {
    this.#quorate = quorate2;
  }
  async factors(options = {}) {
    const { user } = await this.#quorate.get("/v1/me", options);
    return this.#quorate.get("/v1/users/{user}/factors", { ...options, path: { user } });
  }
  /** Confirms the session for five minutes. */
  async confirm(shown, options = {}) {
    const answer = async () => {
      const { public_key } = await this.#quorate.post("/v1/me/confirmation/begin", options);
      return { credential: await getCredential(public_key) };
    };
    await this.#quorate.post("/v1/me/confirmation", { ...options, body: "passkey" in shown ? await answer() : shown });
  }
  /** Ends the user's other sessions and their keys. */
  async changePassword(old, password, options = {}) {
    await this.#quorate.put("/v1/me/password", { ...options, body: { old_password: old, password } });
  }
  /** Returns a new secret to show to the user's authenticator app. Pass it to `addTotp()` with the app's code. */
  beginTotp(options = {}) {
    return this.#quorate.post("/v1/me/totp/begin", options);
  }
  /** Returns recovery codes to show to the user, unless the user has some already. */
  async addTotp(secret, code, options = {}) {
    return (await this.#quorate.put("/v1/me/totp", { ...options, body: { secret, code } })).recovery_codes;
  }
  /** Lets the browser make a passkey. Returns recovery codes like `addTotp()`. */
  async addPasskey(name, options = {}) {
    const { public_key } = await this.#quorate.post("/v1/me/passkeys/begin", options);
    const body = { name, credential: await createCredential(public_key) };
    return (await this.#quorate.post("/v1/me/passkeys/finish", { ...options, body })).recovery_codes;
  }
};

// ../sdk/typescript/src/client/leader.ts
var SILENCE_MS2 = 400;
var PAUSE_MIN_MS2 = 50;
var PAUSE_MAX_MS3 = 1e3;
function recordRole(node, headers) {
  const id = headers.get("x-quorate-node");
  node.leaderId = id !== null && id === headers.get("x-quorate-leader") ? id : void 0;
}
async function watchLeader(leaderId, others, isLongPoll, signal, onReplaced) {
  const ask = async ({ url }) => {
    const response = await fetch(`${url}/livez`, { cache: "no-store", credentials: "omit", signal });
    await response.text();
    const named = response.headers.get("x-quorate-leader");
    if (named && named !== leaderId && named !== response.headers.get("x-quorate-node") && !signal.aborted) {
      onReplaced();
    }
  };
  try {
    await sleep(isLongPoll ? PAUSE_MAX_MS3 : SILENCE_MS2, signal);
    for (let pauseMs = isLongPoll ? PAUSE_MAX_MS3 : PAUSE_MIN_MS2; others.length > 0; pauseMs *= 2) {
      void Promise.allSettled(others.map(ask));
      await sleep(Math.min(pauseMs, PAUSE_MAX_MS3), signal);
    }
  } catch {
  }
}

// ../sdk/typescript/src/client/transport.ts
var GRACE_MS = 500;
var REQUEST_TIMEOUT_MAX_MS = 6e4;
var CHECKED_BEFORE_THE_KEY = [400, 401, 405, 413, 415];
var NODE_SPECIFIC_CODES = ["no_leader", "not_ready", "shutting_down"];
var TRANSFERS_MAX = 5;
var Transport = class {
  #nodes;
  #random;
  /** The function that closes each open stream that can resume at another node, and the stream's node. */
  #streams = /* @__PURE__ */ new Map();
  constructor(nodes, random2) {
    this.#nodes = nodes;
    this.#random = random2;
  }
  /** Sends the request, and returns the response's headers and its whole body as text. */
  async call(request, timeouts, signal) {
    return this.#perform(request, timeouts, signal, async (response) => ({
      headers: response.headers,
      text: await response.text()
    }));
  }
  /** Like `call`, but returns the body as a `Blob`. */
  async blob(request, timeouts, signal) {
    return this.#perform(request, timeouts, signal, (response) => response.blob());
  }
  /**
   * Opens a streaming response. The time limits apply only until its headers arrive. A stream that `canResume` is closed
   * when its node is a leader that was replaced. Any other stream stays, because the node may still complete it.
   */
  async open(request, timeouts, signal, canResume) {
    return this.#perform(request, timeouts, signal, (response, abort, node) => {
      if (!response.body) {
        throw new TypeError("this runtime cannot read the body of an answer as a stream");
      }
      signal.addEventListener("abort", abort, { once: true });
      const close2 = () => {
        this.#streams.delete(close2);
        signal.removeEventListener("abort", abort);
        abort();
      };
      if (canResume) {
        this.#streams.set(close2, node);
      }
      const lost = () => {
        this.#nodes.failed(node, performance.now(), 0, this.#random());
      };
      return { chunks: response.body.getReader(), close: close2, lost };
    });
  }
  #closeStreamsAt(node) {
    for (const [close2, at2] of this.#streams) {
      if (at2 === node) {
        close2();
      }
    }
  }
  async #perform(request, { deadlineMs, attemptMs, waitMs: pollMs = 0, attemptMaxMs = Infinity }, signal, read) {
    let deadline = performance.now() + deadlineMs;
    let transfers = 0;
    let uncertain = false;
    let throttled = 0;
    let pauseMs = 0;
    let last = { detail: "" };
    for (; ; ) {
      signal?.throwIfAborted();
      const { node, waitMs } = this.#nodes.choose(performance.now());
      const leftMs = deadline - performance.now();
      pauseMs = Math.max(pauseMs, waitMs);
      if (pauseMs >= leftMs) {
        throw new QuorateError({
          ...last,
          detail: `no answer within ${deadlineMs / 1e3} s: ${last.detail}`,
          outcome: uncertain ? "unknown" : "not_applied"
        });
      }
      if (pauseMs > 0) {
        await sleep(pauseMs, signal);
        pauseMs = 0;
        continue;
      }
      const responseMs = Math.min(attemptMs + GRACE_MS, attemptMaxMs, leftMs);
      const budgetMs = Math.min(responseMs + pollMs, leftMs);
      const nodeMs = nodeTimeMs(responseMs);
      const began = performance.now();
      let movedAt = began;
      const outcome = await this.#attempt(node, request, { budgetMs, nodeMs, pollMs }, signal, read, () => {
        movedAt = performance.now();
      });
      if (movedAt > began && transfers++ < TRANSFERS_MAX) {
        deadline += movedAt - began;
      }
      if ("result" in outcome) {
        this.#nodes.succeeded(node);
        return outcome.result;
      }
      if ("refused" in outcome) {
        this.#nodes.succeeded(node);
        throw refusalError(request, outcome.refused, uncertain);
      }
      const { problem, retryAfterMs } = outcome.retry;
      uncertain ||= outcome.retry.uncertain;
      if (problem.cause !== void 0 && (problem.cause !== "quota" || retryAfterMs >= deadline - performance.now())) {
        this.#nodes.succeeded(node);
        throw new QuorateError(uncertain ? { ...problem, outcome: "unknown" } : problem, retryAfterMs || void 0);
      }
      if (problem.code !== void 0 || last.code === void 0) {
        last = { ...problem, detail: `${node.url}: ${problem.detail}` };
      }
      if (uncertain && request.isOnce) {
        throw new QuorateError({ ...last, outcome: "unknown" });
      }
      if (problem.code === "rate_limited") {
        pauseMs = Math.max(retryAfterMs, backoffMs(throttled++, this.#random()));
      } else {
        this.#nodes.failed(node, performance.now(), retryAfterMs, this.#random());
      }
    }
  }
  async #attempt(node, request, { budgetMs, nodeMs, pollMs }, signal, read, moved) {
    const isWrite = request.method !== "GET";
    const abort = new AbortController();
    const stop = () => {
      abort.abort();
    };
    signal?.addEventListener("abort", stop, { once: true });
    let timer = setTimeout(stop, budgetMs);
    const restartTimer = () => {
      if (!abort.signal.aborted) {
        clearTimeout(timer);
        timer = setTimeout(stop, budgetMs);
        moved();
      }
    };
    const answered = new AbortController();
    let silence = `no answer within ${Math.round(budgetMs)} ms`;
    if (node.leaderId !== void 0 && !request.isOnce && !request.transfer) {
      void watchLeader(node.leaderId, this.#nodes.except(node), pollMs > 0, answered.signal, () => {
        silence = "the leader did not answer, and another node has replaced it";
        node.leaderId = void 0;
        stop();
        this.#closeStreamsAt(node);
      });
    }
    try {
      const url = node.url + request.path;
      const attempt = {
        method: request.method,
        headers: { ...request.headers, "request-timeout-ms": String(nodeMs) },
        body: request.body ?? null,
        cache: "no-store",
        credentials: "omit",
        signal: abort.signal
      };
      const response = await (request.transfer ? request.transfer(url, attempt, restartTimer) : fetch(url, attempt));
      answered.abort();
      recordRole(node, response.headers);
      if (response.ok) {
        return { result: await read(response, stop, node) };
      }
      const problem = await problemOf(response);
      const { status } = response;
      if (status < 500 && status !== 408 && status !== 429 || status === 507) {
        return { refused: problem };
      }
      const retryAfterMs = NODE_SPECIFIC_CODES.includes(problem.code) ? 0 : retryAfter(response.headers);
      return { retry: { problem, retryAfterMs, uncertain: isWrite && problem.outcome !== "not_applied" } };
    } catch (error) {
      signal?.throwIfAborted();
      const detail = abort.signal.aborted ? silence : describe(error);
      return { retry: { problem: { detail }, retryAfterMs: 0, uncertain: isWrite && !wasNeverConnected(error) } };
    } finally {
      answered.abort();
      if (request.transfer) {
        stop();
      }
      clearTimeout(timer);
      signal?.removeEventListener("abort", stop);
    }
  }
};
function nodeTimeMs(budgetMs) {
  const ms = Math.max(budgetMs - GRACE_MS, budgetMs / 2, 1);
  return Math.min(Math.ceil(ms), REQUEST_TIMEOUT_MAX_MS);
}
function refusalError(request, problem, uncertain) {
  const isKeyed = "idempotency-key" in request.headers;
  const isUnknown = uncertain && !(isKeyed && !CHECKED_BEFORE_THE_KEY.includes(problem.status));
  return new QuorateError(isUnknown ? { ...problem, outcome: "unknown" } : problem);
}
async function problemOf(response) {
  const text = await response.text();
  try {
    const problem = JSON.parse(text);
    if (typeof problem?.code === "string") {
      return problem;
    }
  } catch {
  }
  const isRefused = response.status < 500;
  return {
    type: "about:blank",
    title: response.statusText,
    status: response.status,
    detail: `HTTP status ${response.status}: ${text.slice(0, 200).trim()}`,
    code: isRefused ? "bad_request" : "internal",
    request_id: "",
    retryable: !isRefused,
    outcome: isRefused ? "not_applied" : "unknown"
  };
}
function retryAfter(headers) {
  const seconds2 = Number(headers.get("retry-after") ?? 0);
  return Number.isFinite(seconds2) ? seconds2 * 1e3 : 0;
}
function wasNeverConnected(error) {
  const cause = error instanceof Error ? error.cause : void 0;
  return cause?.code === "ECONNREFUSED";
}
function describe(error) {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  return cause instanceof Error ? `${cause.name} ${cause.message}`.trim() : String(cause);
}

// ../sdk/typescript/src/util/utf8.ts
var encoder = new TextEncoder();
var decoder = new TextDecoder("utf-8", { ignoreBOM: true });

// ../sdk/typescript/src/client/text-buffer.ts
var TEXT_BYTES_MAX = 64 * 1024;
var TextBuffer = class {
  #bytes = new Uint8Array(TEXT_BYTES_MAX);
  /** The first half of a surrogate pair whose second half has not arrived. */
  #highSurrogate = "";
  /** The number of bytes. */
  length = 0;
  isFull = false;
  add(token) {
    const joined = this.#highSurrogate + token;
    const text = joined.replace(/[\ud800-\udbff]$/, "");
    this.#highSurrogate = joined.slice(text.length);
    const { read, written } = encoder.encodeInto(text, this.#bytes.subarray(this.length));
    this.length += written;
    this.isFull = read < text.length || this.length === TEXT_BYTES_MAX;
  }
  /** Returns the text from the last character boundary at or before this byte, and the offset of that boundary. */
  from(byte) {
    let offset = Math.min(byte, this.length);
    while (((this.#bytes[offset] ?? 0) & 192) === 128) {
      offset -= 1;
    }
    return { offset, text: decoder.decode(this.#bytes.subarray(offset, this.length)) };
  }
};

// ../sdk/typescript/src/client/writer.ts
var APPEND_INTERVAL_MS = 100;
var IDLE_INTERVAL_MS = 2e3;
var FATAL_CODES = ["unauthenticated", "forbidden", "not_found"];
async function streamMessage(quorate2, room, tokens, { signal, onStart, files, text: beginning = "", ...fields }) {
  const iterator = typeof tokens === "object" && Symbol.asyncIterator in tokens ? tokens[Symbol.asyncIterator]() : tokens[Symbol.iterator]();
  try {
    signal?.throwIfAborted();
    const text = new TextBuffer();
    text.add(beginning);
    const body = { ...fields, text: text.from(0).text, files: files && fileIds(files), streaming: true };
    const { seq } = await quorate2.post("/v1/rooms/{room}/messages", { path: { room }, body });
    const writer = new Writer(quorate2, { room, seq }, text);
    const earlier = fields.client_id === void 0 ? void 0 : await writer.finishedMessage();
    return earlier ?? await writer.write(iterator, signal, onStart);
  } finally {
    (async () => iterator.return?.())().catch(() => void 0);
  }
}
var Writer = class {
  #quorate;
  #path;
  #text;
  /** Aborted when no more text is wanted. */
  #ending = new AbortController();
  constructor(quorate2, path, text) {
    this.#quorate = quorate2;
    this.#path = path;
    this.#text = text;
  }
  async write(tokens, signal, onStart) {
    const end = () => {
      this.#ending.abort();
    };
    signal?.addEventListener("abort", end);
    if (signal?.aborted) {
      end();
    }
    let failure;
    void this.#read(tokens, onStart).then(end, (error) => {
      failure = this.#ending.signal.aborted ? void 0 : { error };
      end();
    });
    const finishedElsewhere = await this.#appendAll().finally(() => {
      signal?.removeEventListener("abort", end);
      end();
    });
    if (failure) {
      await this.#finish().catch(() => void 0);
      throw failure.error;
    }
    return finishedElsewhere ?? this.#finish();
  }
  /** Returns the message if it was redacted, or finished by another writer with the same `client_id`. */
  async finishedMessage() {
    const message = await this.#quorate.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
    return message.redacted_at === void 0 && (message.streaming || message.interrupted) ? void 0 : message;
  }
  async #read(tokens, onStart) {
    const isWanted = () => !this.#ending.signal.aborted && !this.#text.isFull;
    onStart?.(this.#path.seq);
    while (isWanted()) {
      const next = await tokens.next();
      if (next.done || !isWanted()) {
        return;
      }
      if (typeof next.value !== "string") {
        throw new TypeError(`tokens: expected a string, got ${typeof next.value}`);
      }
      this.#text.add(next.value);
    }
  }
  /** Appends until no more text is wanted. Returns the message if it needs no final text. */
  async #appendAll() {
    const { signal } = this.#ending;
    let [received, appendedAt, pauseMs] = [this.#text.length, performance.now(), APPEND_INTERVAL_MS];
    for (; ; ) {
      try {
        await sleep(pauseMs, signal);
        pauseMs = APPEND_INTERVAL_MS;
        if (received < this.#text.length || performance.now() - appendedAt >= IDLE_INTERVAL_MS) {
          appendedAt = performance.now();
          const input = { path: this.#path, body: this.#text.from(received), signal };
          const answer = await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/append", input);
          if (answer.stop) {
            return void 0;
          }
          received = answer.received;
        }
      } catch (error) {
        if (signal.aborted) {
          return void 0;
        }
        if (FATAL_CODES.some((code) => hasCode(error, code))) {
          throw error;
        }
        const finished = hasCode(error, "conflict") && await this.finishedMessage().catch(() => void 0);
        if (finished) {
          return finished;
        }
        pauseMs = IDLE_INTERVAL_MS;
      }
    }
  }
  async #finish() {
    const body = { text: this.#text.from(0).text, streaming: false };
    try {
      return await this.#quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: this.#path, body });
    } catch (error) {
      const finished = hasCode(error, "conflict") && await this.finishedMessage();
      if (finished) {
        return finished;
      }
      throw error;
    }
  }
};

// ../sdk/typescript/src/client/quorate.ts
var STORAGE_KEY = "quorate.session";
var EXTEND_AFTER = 0.8;
var EXTEND_PAUSE_MIN_MS = 1e3;
var TIMER_MAX_MS = 2 ** 31 - 1;
var WITHOUT_KEY = [
  "/v1/files/{file}/link",
  "/v1/me/confirmation",
  "/v1/me/password",
  "/v1/presence",
  "/v1/receipts",
  "/v1/rooms/{room}/messages/{seq}/append",
  "/v1/rooms/{room}/receipts",
  "/v1/rooms/{room}/signals",
  "/v1/rooms/{room}/threads/{seq}/follow",
  "/v1/rooms/{room}/threads/{seq}/read",
  "/v1/rooms/{room}/typing",
  "/v1/sessions",
  "/v1/sessions/current"
];
var NEVER_REPEATED = [
  "/v1/me/passkeys/finish",
  "/v1/me/recovery-codes",
  "/v1/me/totp",
  "/v1/rooms/{room}/incoming",
  "/v1/users/{user}/keys"
];
var Quorate = class extends Store {
  admin = new Admin(this);
  files = new Files(this);
  notifications = new Notifications(this);
  security = new Security(this);
  #options;
  #timeouts;
  #nodes;
  #transport;
  /**
   * Where the session is stored. It is not used with `getJwt`, because the app then decides who the user is, and a
   * stored session may belong to another user.
   */
  #storage;
  #session;
  /** True from `signOut()` until the next sign-in or `resume()`. */
  #isSignedOut = false;
  #renewal;
  #extendTimer;
  /** The position of this client's newest write. */
  #lastWritePosition = "";
  constructor(options = {}) {
    super();
    const page = globalThis;
    const { nodes = page.location ? [page.location.origin] : [], random: random2 = Math.random } = options;
    this.#options = options;
    this.#storage = options.getJwt ? void 0 : options.storage;
    this.#timeouts = { deadlineMs: options.deadlineMs ?? 3e4, attemptMs: options.attemptMs ?? 5e3 };
    this.#nodes = new Nodes(nodes, random2());
    this.#transport = new Transport(this.#nodes, random2);
  }
  /** The current session, or `undefined` if there is none. */
  get session() {
    return this.#session;
  }
  get isSignedIn() {
    return this.#session !== void 0 || this.#options.token !== void 0;
  }
  /** The URL of the node that responded last. */
  get node() {
    return this.#nodes.preferred;
  }
  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume() {
    this.#isSignedOut = false;
    this.#session ??= await this.#loadSession();
    if (this.#session) {
      this.#scheduleExtension();
      this.notify();
    } else if (this.#options.getJwt && !this.isSignedIn) {
      await this.#signIn({ jwt: await this.#options.getJwt() });
    }
    return this.isSignedIn;
  }
  /** Returns the cluster's issuers for OpenID Connect, and whether it has passkeys and sign-up. */
  async signInMethods() {
    return JSON.parse(await this.#send(this.#request("get", "/v1/sign-in", {}, void 0)));
  }
  /**
   * Starts a new session. A previous session stays valid, but this client stops using it. If the error's `cause` is
   * `second_factor`, call it again with `code` or `passkey`.
   */
  async signIn(credentials) {
    this.#isSignedOut = false;
    return this.#signIn(credentials);
  }
  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user) {
    await this.#send(this.#request("post", "/v1/users", { body: user }, void 0));
    return this.signIn({ user: user.user, password: user.password });
  }
  /** Ends the session on all nodes. The client drops the session even if no node can be reached. */
  async signOut() {
    const token = this.#session?.token;
    this.#isSignedOut = true;
    await this.#setSession(void 0);
    if (token !== void 0) {
      try {
        await this.#send(this.#request("delete", "/v1/sessions/current", {}, token));
      } catch (error) {
        if (!hasCode(error, "unauthenticated")) {
          throw error;
        }
      }
    }
  }
  get(path, ...input) {
    return this.#call("get", path, input);
  }
  post(path, ...input) {
    return this.#call("post", path, input);
  }
  put(path, ...input) {
    return this.#call("put", path, input);
  }
  patch(path, ...input) {
    return this.#call("patch", path, input);
  }
  delete(path, ...input) {
    return this.#call("delete", path, input);
  }
  /** Finds messages in the user's rooms by words and "phrases". */
  search(words, options = {}) {
    return search(this, words, options);
  }
  /**
   * Sends a message that grows by each token, and resolves with it when it has ended. A reader's stop, the `signal`, a
   * redaction and the limit of 64 KiB end it early. If `tokens` throws, the message is finished with the text so far,
   * and the error is rethrown. If a message with this `client_id` is finished already, no token is read.
   */
  stream(room, tokens, options = {}) {
    return streamMessage(this, room, tokens, options);
  }
  /**
   * Streams a zip of all that is stored about a user, for that user and for admins. The stream fails if the zip is
   * incomplete.
   */
  exportUser(user, options = {}) {
    return exportUser(this, user, options);
  }
  /** @internal Uploads or downloads a file. A node may be silent for `moreMs` longer than in other calls. */
  transfer(method, path, input, transfer, moreMs) {
    const request = { ...this.#request(method, path, input, void 0), transfer };
    const timeouts = { deadlineMs: this.#timeouts.deadlineMs + moreMs, attemptMs: this.#timeouts.attemptMs + moreMs };
    return this.#withSession((token) => this.#transport.blob(withToken(request, token), timeouts, input.signal));
  }
  /** @internal Opens a streaming response. */
  openStream(path, signal, { canResume = true } = {}) {
    return this.#withSession(
      (token) => this.#transport.open(this.#request("get", path, {}, token), this.#timeouts, signal, canResume)
    );
  }
  async #signIn(credentials) {
    const post = async (path, body) => JSON.parse(await this.#send(this.#request("post", path, { body, withoutKey: true }, void 0)));
    const withPasskey = async ({ user, password, device: device2 }) => {
      const begin = "/v1/sessions/passkey/begin";
      const { public_key } = await post(begin, { user, password });
      return post("/v1/sessions/passkey/finish", { credential: await getCredential(public_key), device: device2 });
    };
    const answer = "passkey" in credentials ? withPasskey(credentials) : post("/v1/sessions", credentials);
    const session = await answer;
    if (this.#isSignedOut) {
      this.#session = session;
      await this.signOut();
    } else {
      await this.#setSession(session);
    }
    return session;
  }
  async #call(method, path, [input = {}]) {
    const request = this.#request(method, path, input, void 0);
    const { wait_ms: waitMs = 0 } = input.body ?? input.query ?? {};
    const { deadlineMs = this.#timeouts.deadlineMs + waitMs, attemptMaxMs } = input;
    const timeouts = { ...this.#timeouts, waitMs, deadlineMs, attemptMaxMs };
    const text = await this.#withSession((token) => this.#send(withToken(request, token), timeouts, input));
    return text === "" ? void 0 : JSON.parse(text);
  }
  async #send(request, timeouts = this.#timeouts, options = {}) {
    const { headers, text } = await this.#transport.call(request, timeouts, options.signal);
    options.onHeaders?.(headers);
    if (request.method !== "GET") {
      this.#lastWritePosition = laterPosition(this.#lastWritePosition, headers.get("x-quorate-position") ?? "");
    }
    return text;
  }
  #request(method, template, input, token) {
    const { path, query, body } = input;
    const headers = {};
    const isOnce = (method === "post" || method === "put") && NEVER_REPEATED.includes(template);
    if (body !== void 0) {
      headers["content-type"] = "application/json";
    }
    if (method === "get") {
      if (query?.level === "local" && this.#lastWritePosition !== "") {
        headers["x-quorate-min-position"] = this.#lastWritePosition;
      }
    } else if (!isOnce && !input.withoutKey && !WITHOUT_KEY.includes(template) && !hasClientId(body)) {
      headers["idempotency-key"] = randomId();
    }
    for (const [name, value] of Object.entries(input.headers ?? {})) {
      headers[name.toLowerCase()] = value;
    }
    const request = {
      method: method.toUpperCase(),
      path: pathOf(template, path, query),
      headers,
      isOnce,
      body: body === void 0 ? void 0 : JSON.stringify(body)
    };
    return withToken(request, token);
  }
  /** Makes the call with the current token. On a 401, renews the session if possible and tries once more. */
  async #withSession(call) {
    const session = this.#session;
    const token = session?.token ?? this.#options.token;
    try {
      return await call(token);
    } catch (error) {
      const isSameUser = () => !session || this.#session?.user === session.user;
      if (!hasCode(error, "unauthenticated") || !await this.#hasSession(token) || !isSameUser()) {
        throw error;
      }
      return call(this.#session?.token);
    }
  }
  /** Returns whether a usable session exists after this token was refused, and renews the session if necessary. */
  async #hasSession(refused) {
    if (this.#session && this.#session.token !== refused) {
      return true;
    }
    this.#renewal ??= this.#renew().finally(() => {
      this.#renewal = void 0;
    });
    return this.#renewal;
  }
  async #renew() {
    if (this.#session) {
      try {
        await this.#send(this.#request("get", "/v1/me", {}, this.#session.token));
        return true;
      } catch (error) {
        if (!hasCode(error, "unauthenticated")) {
          throw error;
        }
      }
      await this.#setSession(void 0);
    }
    if (!this.#options.getJwt || this.#options.token !== void 0 || this.#isSignedOut) {
      return false;
    }
    await this.#signIn({ jwt: await this.#options.getJwt() });
    return this.isSignedIn;
  }
  async #loadSession() {
    return parseSession(await this.#storage?.getItem(STORAGE_KEY) ?? null);
  }
  async #setSession(session) {
    const before = this.#session;
    this.#session = session;
    this.#scheduleExtension();
    if (session) {
      await this.#storage?.setItem(STORAGE_KEY, JSON.stringify(session));
    } else if ((await this.#loadSession())?.token === before?.token) {
      await this.#storage?.removeItem(STORAGE_KEY);
    }
    this.notify();
  }
  /**
   * Schedules the session's extension. Asks a node for the remaining lifetime, because this machine's clock may be
   * wrong. If that fails, the next 401 renews the session.
   */
  #scheduleExtension() {
    clearTimeout(this.#extendTimer);
    const { getJwt } = this.#options;
    const session = this.#session;
    if (!getJwt || !session) {
      return;
    }
    const extend = async () => {
      const body = { jwt: await getJwt() };
      const text = await this.#send(this.#request("post", "/v1/sessions", { body }, session.token));
      if (this.#session === session) {
        await this.#setSession({ ...session, ...JSON.parse(text) });
      }
    };
    const schedule = async () => {
      const { sessions } = await this.get("/v1/sessions");
      const current = sessions.find((one) => one.current);
      if (current && this.#session === session) {
        const waitMs = Math.max(current.expires_in_ms * EXTEND_AFTER, EXTEND_PAUSE_MIN_MS);
        this.#extendTimer = setTimeout(
          () => {
            extend().catch(() => {
              this.#scheduleExtension();
            });
          },
          Math.min(waitMs, TIMER_MAX_MS)
        );
        this.#extendTimer.unref?.();
      }
    };
    schedule().catch(() => void 0);
  }
};
function withToken(request, token) {
  return token === void 0 ? request : { ...request, headers: { ...request.headers, authorization: `Bearer ${token}` } };
}
function hasClientId(body) {
  return typeof body === "object" && body !== null && "client_id" in body;
}
function parseSession(text) {
  try {
    const session = JSON.parse(text ?? "null");
    return typeof session?.token === "string" ? session : void 0;
  } catch {
    return void 0;
  }
}

// ../sdk/typescript/src/chat/message.ts
function toStored(message, me2) {
  const isMine = message.sender_id === me2.id && message.client_id !== void 0;
  return {
    ...message,
    state: "sent",
    key: isMine ? keyOf(message.client_id) : `seq ${message.seq}`,
    reactions: message.reactions ?? [],
    replies: message.replies ?? 0,
    streaming: message.streaming ?? false,
    interrupted: message.interrupted ?? false
  };
}
function keyOf(clientId) {
  return `client ${clientId}`;
}
function applyEdit(message, edit) {
  const { rev, text, edited_at, mentions, files = message.files, attributes = message.attributes } = edit;
  const { streaming = false, interrupted = false } = edit;
  if (rev < message.rev || message.redacted_at !== void 0) {
    return message;
  }
  const edited = { ...message, rev, text, edited_at, mentions, files, attributes, streaming, interrupted };
  return keepLongerText(edited, message);
}
function applyDelta(message, delta) {
  const { text: before = "" } = message;
  const bytes2 = encoder.encode(before);
  if (!message.streaming || bytes2.length < delta.offset) {
    return message;
  }
  const text = decoder.decode(bytes2.subarray(0, delta.offset)) + delta.text;
  return text.length > before.length ? { ...message, text } : message;
}
function keepLongerText(stored, known) {
  const isBehind = stored.streaming && known?.streaming && (known.text ?? "").length > (stored.text ?? "").length;
  return isBehind ? { ...stored, text: known.text } : stored;
}
function applyRedaction(message, { rev, redacted_at, sender = message.sender }) {
  const cleared = { text: void 0, mentions: void 0, attributes: void 0, files: void 0 };
  return {
    ...message,
    ...cleared,
    streaming: false,
    sender,
    rev: Math.max(rev, message.rev),
    redacted_at: redacted_at ?? message.sent_at
  };
}
function applyReaction(message, event, me2) {
  const { key, count, user, removed = false } = event;
  const before = message.reactions.find((reaction2) => reaction2.key === key);
  const mine = user === me2.user ? !removed : before?.mine ?? false;
  const others = message.reactions.filter((reaction2) => reaction2 !== before);
  if (count === 0) {
    return { ...message, reactions: others };
  }
  const reaction = { key, count, mine };
  return {
    ...message,
    reactions: before ? message.reactions.map((one) => one === before ? reaction : one) : [...others, reaction]
  };
}
function applyReply(message, reply) {
  const isNew = reply.seq > (message.last_reply ?? 0);
  return isNew ? { ...message, replies: message.replies + 1, last_reply: reply.seq } : message;
}

// ../sdk/typescript/src/chat/timeline.ts
var BUFFERED_EVENTS_MAX = 1e3;
var Timeline = class {
  #me;
  #max;
  #thread;
  #changed;
  #messages = [];
  #loading;
  /**
   * The events that arrived while a page of messages was loading. They are applied again afterwards, because the page
   * may have been read before they happened.
   */
  #buffered = [];
  hasOlder = false;
  hasNewer = false;
  isLoaded = false;
  /** The seqs at the two ends of the range. In a room, they can be those of thread replies, which are not kept. */
  first = 0;
  last = 0;
  /**
   * `max` is the maximum number of messages. Loading more evicts those at the opposite end. The timeline keeps only the
   * replies in `thread`, or without it only the messages outside of threads.
   */
  constructor(me2, max, thread, changed) {
    this.#thread = thread;
    this.#me = me2;
    this.#max = max;
    this.#changed = changed;
  }
  get messages() {
    return this.#messages;
  }
  get isLoading() {
    return this.#loading !== void 0;
  }
  find(seq) {
    return this.#messages.find((message) => message.seq === seq);
  }
  unload() {
    this.#messages = [];
    this.isLoaded = this.hasOlder = this.hasNewer = false;
    this.#changed();
  }
  /**
   * Stops appending new messages until the next page of messages is loaded. Call it when the feed has missed events,
   * because appending would leave messages missing in between.
   */
  detach() {
    this.hasNewer = this.isLoaded;
    this.#changed();
  }
  /** Loads one page at a time. `pageKey` identifies the page, so that concurrent calls for it share one request. */
  async load(pageKey, join, fetchPage) {
    while (this.#loading) {
      const { pageKey: other, done: done2 } = this.#loading;
      if (other === pageKey) {
        return done2;
      }
      await done2.catch(() => void 0);
    }
    const done = this.#load(join, fetchPage).finally(() => {
      this.#loading = void 0;
      this.#buffered = [];
      this.#changed();
    });
    this.#loading = { pageKey, done };
    this.#changed();
    return done;
  }
  async #load(join, fetchPage) {
    let page;
    do {
      this.#buffered = [];
      page = await fetchPage();
    } while (this.#buffered.length > BUFFERED_EVENTS_MAX);
    if (join !== "replace" && !this.isLoaded) {
      return;
    }
    const messages = page.messages.filter(({ thread }) => thread === this.#thread).map((message) => toStored(message, this.#me())).map((message) => message.streaming ? keepLongerText(message, this.find(message.seq)) : message);
    const [first, last] = [page.messages[0]?.seq, page.messages.at(-1)?.seq];
    if (join === "before") {
      this.#messages = [...messages.filter(({ seq }) => seq < this.first), ...this.#messages];
      this.first = first ?? this.first;
      this.hasOlder = page.hasOlder;
      this.#dropNewest();
    } else if (join === "after") {
      this.#messages = [...this.#messages, ...messages.filter(({ seq }) => seq > this.last)];
      this.last = last ?? this.last;
      this.hasNewer = page.hasNewer;
      this.#dropOldest();
    } else {
      this.#messages = messages;
      [this.first, this.last] = [first ?? 0, last ?? 0];
      this.isLoaded = true;
      this.hasOlder = page.hasOlder;
      this.hasNewer = page.hasNewer;
    }
    for (const event of this.#buffered) {
      this.#applyEvent(event);
    }
  }
  apply(event) {
    if (this.#loading && event.event !== "delta" && this.#buffered.length <= BUFFERED_EVENTS_MAX) {
      this.#buffered.push(event);
    }
    const before = this.#messages;
    this.#applyEvent(event);
    if (this.#messages !== before) {
      this.#changed();
    }
  }
  #applyEvent(event) {
    switch (event.event) {
      case "message":
        this.#add(toStored(event.data, this.#me()));
        break;
      case "edit":
        this.#replace(event.data.seq, (message) => applyEdit(message, event.data));
        break;
      case "delta":
        this.#replace(event.data.seq, (message) => applyDelta(message, event.data));
        break;
      case "redact":
        this.#replace(event.data.seq, (message) => ({ ...applyRedaction(message, event.data), reactions: [] }));
        break;
      case "reaction":
        this.#replace(event.data.seq, (message) => applyReaction(message, event.data, this.#me()));
    }
  }
  #add(message) {
    if (message.thread !== void 0) {
      this.#replace(message.thread, (root) => applyReply(root, message));
    }
    if (message.seq <= this.last) {
      return;
    }
    if (this.isLoaded && !this.hasNewer) {
      this.last = message.seq;
      if (message.thread === this.#thread) {
        this.#messages = [...this.#messages, message];
        this.#dropOldest();
      }
    }
  }
  #dropOldest() {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(-this.#max);
      this.first = this.#messages[0]?.seq ?? this.first;
      this.hasOlder = true;
    }
  }
  #dropNewest() {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(0, this.#max);
      this.last = this.#messages.at(-1)?.seq ?? this.last;
      this.hasNewer = true;
    }
  }
  #replace(seq, change) {
    const index = this.#messages.findIndex((message2) => message2.seq === seq);
    const message = this.#messages[index];
    const changed = message && change(message);
    if (changed !== message && changed) {
      this.#messages = this.#messages.with(index, changed);
    }
  }
};

// ../sdk/typescript/src/chat/history.ts
var PAGE = 50;
var SKIPPED_PAGES_MAX = 50;
var History = class {
  timeline;
  #context;
  #room;
  #outbox;
  #changed;
  /** Whether most of the last page were replies. The next page is then as large as possible. */
  #isSparse = false;
  #loads = 0;
  constructor(context, room, outbox, changed) {
    this.timeline = new Timeline(() => context.me(), context.messagesMax, void 0, changed);
    this.#context = context;
    this.#room = room;
    this.#outbox = outbox;
    this.#changed = changed;
  }
  get isLoading() {
    return this.#loads > 0;
  }
  /** Loads the newest messages, or those around a seq. */
  async load(around) {
    await this.#whileLoading(async () => {
      await this.#loadPage("replace", around);
      if (around !== void 0 && (this.timeline.messages.at(-1)?.seq ?? 0) <= around) {
        await this.#extend("after");
      }
      if (this.timeline.messages.length === 0) {
        await this.#extend("before");
      }
    });
  }
  /** Loads more messages at one end of the timeline. */
  async loadMore(join) {
    await this.#whileLoading(() => this.#extend(join));
  }
  async #whileLoading(work) {
    this.#loads += 1;
    try {
      await work();
    } finally {
      this.#loads -= 1;
      this.#changed();
    }
  }
  /** Loads pages until one adds a message. */
  async #extend(join) {
    const { timeline } = this;
    const hasMore = () => join === "before" ? timeline.hasOlder : timeline.hasNewer;
    const outermost = () => timeline.messages.at(join === "before" ? 0 : -1)?.seq;
    const start = outermost();
    for (let pages = 0; pages < SKIPPED_PAGES_MAX && hasMore() && outermost() === start; pages += 1) {
      await this.#loadPage(join);
    }
  }
  async #loadPage(join, around) {
    const { timeline } = this;
    let arrived = [];
    await timeline.load(`${join} ${around}`, join, async () => {
      const start = { replace: { around }, before: { before: timeline.first }, after: { after: timeline.last } }[join];
      const limit = this.#isSparse && join !== "replace" ? PAGE_MAX : PAGE;
      const page = await this.#context.quorate.get("/v1/rooms/{room}/messages", {
        path: { room: this.#room },
        query: { ...start, limit, with: "reactions,replies" }
      });
      arrived = page.messages;
      const shown = arrived.filter(({ thread }) => thread === void 0);
      this.#isSparse = shown.length < arrived.length / 2;
      if (shown.length <= PAGE) {
        return { messages: arrived, hasOlder: page.more_before, hasNewer: page.more_after };
      }
      return {
        messages: join === "before" ? shown.slice(-PAGE) : shown.slice(0, PAGE),
        hasOlder: true,
        hasNewer: true
      };
    });
    for (const message of arrived) {
      this.#outbox.arrived(message);
    }
  }
};

// ../sdk/typescript/src/chat/outbox.ts
var WAITING_MAX = 1e3;
var Outbox = class {
  #room;
  #resolvers = /* @__PURE__ */ new Map();
  #messages = [];
  #isSending = false;
  #isClosed = false;
  constructor(room) {
    this.#room = room;
  }
  /** Returns the outbox's messages that are not in `arrived`. */
  excluding(arrived) {
    if (this.#messages.length === 0) {
      return this.#messages;
    }
    const keys2 = new Set(arrived.map(({ key }) => key));
    return this.#messages.filter(({ key }) => !keys2.has(key));
  }
  /** Queues a message. Resolves when it is stored or has failed. */
  add({ files, text = "", ...message }) {
    if (this.#messages.length >= WAITING_MAX) {
      throw new RangeError(`${WAITING_MAX} messages are already waiting to be sent`);
    }
    JSON.stringify([text, message]);
    const client_id = message.client_id ?? randomId();
    const pending = {
      ...message,
      text,
      ...files && files.length > 0 && {
        files: files.filter((file) => typeof file !== "string"),
        fileIds: fileIds(files)
      },
      client_id,
      state: "pending",
      streaming: false,
      interrupted: false,
      key: keyOf(client_id),
      sender: this.#room.me().user,
      sent_at: (/* @__PURE__ */ new Date()).toISOString(),
      retry: () => {
        this.#retry(client_id);
      },
      discard: () => {
        this.#remove(client_id, "failed");
      }
    };
    const settled = new Promise((resolve) => {
      this.#resolvers.set(client_id, resolve);
    });
    this.#set([...this.#messages, pending]);
    void this.send();
    return settled;
  }
  /**
   * Removes a message from the outbox once it has arrived in the feed or in a page of history. This may happen before
   * the response to the send request arrives.
   */
  arrived(message) {
    if (message.client_id !== void 0 && message.sender_id === this.#room.me().id) {
      this.#remove(message.client_id);
      this.#settle(message.client_id, toStored(message, this.#room.me()));
    }
  }
  /**
   * Drops the already stored messages up to sequence number `lastSeq` from the outbox, because the feed will not
   * deliver them.
   */
  dropSent(lastSeq) {
    this.#set(this.#messages.filter((message) => message.state !== "sent" || message.seq > lastSeq));
  }
  /**
   * Closes the outbox and fails its pending messages, so that none is sent under the account of the next user who signs
   * in.
   */
  end() {
    this.#isClosed = true;
    const waiting = this.#messages.find((one) => one.state === "pending");
    if (waiting) {
      this.#failed(waiting, new QuorateError({ detail: "the room was closed before the message was sent" }));
    }
  }
  /** Sends the pending messages in order, including those that failed because no node was reachable. */
  async send() {
    if (this.#messages.some(failedUnreachable)) {
      this.#set(this.#messages.map((one) => failedUnreachable(one) ? toPending(one) : one));
    }
    if (this.#isClosed) {
      this.end();
    }
    if (this.#isSending) {
      return;
    }
    this.#isSending = true;
    const isPending = (message) => message.state === "pending";
    for (let next = this.#messages.find(isPending); next?.state === "pending"; next = this.#messages.find(isPending)) {
      const { client_id } = next;
      try {
        const sent = this.#toStored(next, await this.#room.post(bodyOf(next)));
        if (sent.seq > this.#room.lastSeq()) {
          this.#replace(client_id, () => sent);
        } else {
          this.#remove(client_id);
        }
        this.#settle(client_id, sent);
      } catch (error) {
        this.#failed(next, error instanceof QuorateError ? error : new QuorateError({ detail: String(error) }));
      }
    }
    this.#isSending = false;
  }
  /**
   * Marks the message as failed. If no node was reachable, all pending messages fail too, so that no later message is
   * stored before this one.
   */
  #failed(message, error) {
    if (!this.#messages.some((one) => one.client_id === message.client_id)) {
      return;
    }
    const failed = isRefusal(error) ? [message] : this.#messages.filter((one) => one.state === "pending");
    for (const { client_id } of failed) {
      this.#replace(client_id, (one) => {
        const now = one.state === "sent" ? one : { ...one, state: "failed", error };
        this.#settle(client_id, now);
        return now;
      });
    }
  }
  #retry(clientId) {
    const message = this.#messages.find((one) => one.client_id === clientId);
    if (message?.state === "failed") {
      if (isRefusal(message.error)) {
        this.#set([...this.#messages.filter((one) => one !== message), toPending(message)]);
      }
      void this.send();
    }
  }
  #toStored(message, sent) {
    const { status: _4, ...known } = sent;
    return toStored(
      { kind: "text", ...bodyOf(message), files: message.files, ...known, sender_id: this.#room.me().id },
      this.#room.me()
    );
  }
  #settle(clientId, message) {
    this.#resolvers.get(clientId)?.(message);
    this.#resolvers.delete(clientId);
  }
  #replace(clientId, change) {
    this.#set(this.#messages.map((one) => one.client_id === clientId ? change(one) : one));
  }
  #remove(clientId, only) {
    const rest = this.#messages.filter(
      (one) => one.client_id !== clientId || only !== void 0 && one.state !== only
    );
    if (rest.length < this.#messages.length) {
      this.#set(rest);
    }
  }
  #set(messages) {
    this.#messages = messages;
    this.#room.changed();
  }
};
function failedUnreachable(message) {
  return message.state === "failed" && !isRefusal(message.error);
}
function toPending(message) {
  const { error: _4, ...rest } = message;
  return { ...rest, state: "pending" };
}
function bodyOf(message) {
  const { text, client_id, kind, reply_to, attributes, thread, mentions } = message;
  return { text, client_id, kind, reply_to, attributes, thread, mentions, files: message.fileIds };
}

// ../sdk/typescript/src/chat/receipts.ts
var Receipts = class {
  #quorate;
  #path;
  #changed;
  #all = /* @__PURE__ */ new Map();
  /** The seq up to which the user has read. */
  #localRead = 0;
  /** The read position that the cluster has confirmed. */
  #confirmedRead = 0;
  #isFlushing = false;
  isLoaded = false;
  constructor(quorate2, room, changed) {
    this.#quorate = quorate2;
    this.#path = { room };
    this.#changed = changed;
  }
  get all() {
    return this.#all;
  }
  /**
   * Loads the read receipts of the first 500 members. In rooms with more than 100 members, the feed does not update
   * them afterwards.
   */
  async load() {
    const { receipts } = await this.#quorate.get("/v1/rooms/{room}/receipts", {
      path: this.#path,
      query: { limit: 500 }
    });
    this.isLoaded = true;
    for (const receipt of receipts) {
      this.apply(receipt);
    }
  }
  /** Applies a receipt. Receipts only move forward, so their order does not matter. */
  apply({ user, delivered, read }) {
    const before = this.#all.get(user) ?? { delivered: 0, read: 0 };
    if (delivered > before.delivered || read > before.read) {
      const merged = { delivered: Math.max(delivered, before.delivered), read: Math.max(read, before.read) };
      this.#all = new Map(this.#all).set(user, merged);
      this.#changed();
    }
  }
  /**
   * Records that the sender of a message has read the room up to that message. Nodes send no receipt event in this
   * case.
   */
  sent({ sender, seq, thread, kind }) {
    if (this.isLoaded && thread === void 0 && kind !== "system") {
      this.apply({ user: sender, delivered: seq, read: seq });
    }
  }
  /** Returns whether the event predates the user's latest read position. */
  isOutdated(event) {
    return event.read < this.#localRead;
  }
  markRead(seq) {
    this.#localRead = Math.max(this.#localRead, seq);
    void this.flush();
  }
  end() {
    this.#localRead = this.#confirmedRead;
  }
  /** Sends the user's read position if it has advanced. After a failure, it is sent again when the feed reconnects. */
  async flush() {
    if (this.#isFlushing) {
      return;
    }
    this.#isFlushing = true;
    try {
      while (this.#confirmedRead < this.#localRead) {
        const read = this.#localRead;
        await this.#quorate.put("/v1/rooms/{room}/receipts", { path: this.#path, body: { read } });
        this.#confirmedRead = read;
      }
    } catch (error) {
      if (isRefusal(error)) {
        this.#localRead = this.#confirmedRead;
      }
    } finally {
      this.#isFlushing = false;
    }
  }
};

// ../sdk/typescript/src/chat/summary.ts
var MENTIONS_MAX = 100;
function withMessage(summary, message, me2) {
  const before = summary.last_message;
  const last_message = before && before.seq > message.seq ? before : message;
  if (message.seq <= summary.last_seq) {
    return { ...summary, last_message };
  }
  const counted = { ...summary, last_message, last_seq: message.seq };
  const counts = (message.count ?? 0) > (before?.count ?? 0);
  if (message.sender_id === me2.id) {
    return counts ? { ...counted, read: message.seq, unread: 0, mentions: 0 } : counted;
  }
  const isMentioned = message.mentions === "room" || (message.mentions?.includes(me2.user) ?? false);
  return {
    ...counted,
    unread: summary.unread + (counts ? 1 : 0),
    mentions: isMentioned && (counts || message.thread !== void 0) ? Math.min(summary.mentions + 1, MENTIONS_MAX) : summary.mentions
  };
}
function withRead(summary, event) {
  const { read, unread, mentions, last_seq, muted } = event;
  return last_seq < summary.last_seq ? summary : { ...summary, read, unread, mentions, last_seq, muted };
}
function withThreadCounts(summary, event) {
  const { thread_unread, thread_mentions, last_seq } = event;
  return last_seq < summary.last_seq ? summary : { ...summary, thread_unread, thread_mentions };
}
function withRoom(summary, event) {
  if ("deleted" in event) {
    return summary;
  }
  const { title, attributes, join, retention, send, slow_ms, ...present } = event;
  return { ...summary, ...present, title, attributes, join, retention, send, slow_ms, last_seq: summary.last_seq };
}
function withEdit(summary, event) {
  const last = summary.last_message;
  if (last?.seq !== event.data.seq) {
    return summary;
  }
  return {
    ...summary,
    last_message: event.event === "edit" ? applyEdit(last, event.data) : applyRedaction(last, event.data)
  };
}

// ../sdk/typescript/src/util/coalesce.ts
function coalesce(work) {
  let running;
  let queued;
  const run = () => {
    queued = void 0;
    running = work().finally(() => {
      running = void 0;
    });
    return running;
  };
  return () => queued ?? (running ? queued = running.then(run, run) : run());
}

// ../sdk/typescript/src/chat/replies.ts
var PAGE2 = 100;
var CONTEXT = 20;
var CURSORS_MAX = 1e3;
var Replies = class {
  #fetchPage;
  /** Maps the seq of a page's last reply to the cursor of the next page. */
  #cursors = /* @__PURE__ */ new Map();
  constructor(fetchPage) {
    this.#fetchPage = fetchPage;
  }
  forgetCursors() {
    this.#cursors.clear();
  }
  async after(seq) {
    const page = await this.#reach(seq + 1);
    return slice(page, indexOf(page, seq + 1));
  }
  async before(seq) {
    let page = await this.#reach(seq - 1);
    if (indexOf(page, seq) === 0 && page.hasOlder) {
      page = await this.#reach(page.after);
    }
    const end = indexOf(page, seq);
    return end === 0 ? { messages: [], hasOlder: false, hasNewer: true } : slice(page, Math.max(end - PAGE2, 0), end);
  }
  async around(seq) {
    const page = await this.#reach(seq);
    return slice(page, Math.max(Math.min(indexOf(page, seq) - CONTEXT, page.messages.length - PAGE2), 0));
  }
  /** Returns the page with the first reply from `seq` on, or else the last page. It begins after the seq `after`. */
  async #reach(seq) {
    let after = Math.max(0, ...[...this.#cursors.keys()].filter((last) => last < seq));
    for (; ; ) {
      const { messages, next_cursor } = await this.#fetchPage(
        this.#cursors.get(after),
        after === seq - 1 ? PAGE2 : PAGE_MAX
      );
      const last = messages.at(-1)?.seq ?? Infinity;
      if (next_cursor !== void 0) {
        this.#remember(last, next_cursor);
      }
      if (next_cursor === void 0 || last >= seq) {
        return { messages, after, hasOlder: after > 0, hasNewer: next_cursor !== void 0 };
      }
      after = last;
    }
  }
  #remember(last, cursor) {
    const [oldest] = this.#cursors.keys();
    if (oldest !== void 0 && this.#cursors.size >= CURSORS_MAX) {
      this.#cursors.delete(oldest);
    }
    this.#cursors.set(last, cursor);
  }
};
function indexOf({ messages }, seq) {
  return messages.filter((message) => message.seq < seq).length;
}
function slice({ messages, hasOlder, hasNewer }, start, end = start + PAGE2) {
  return {
    messages: messages.slice(start, end),
    hasOlder: hasOlder || start > 0,
    hasNewer: hasNewer || end < messages.length
  };
}

// ../sdk/typescript/src/chat/thread.ts
var Thread = class extends Store {
  /** The seq of the message that started the thread. */
  seq;
  #context;
  #path;
  #outbox;
  #timeline;
  #root;
  #messages;
  #unread = 0;
  #mentions = 0;
  #read = 0;
  /** The read position that the cluster has confirmed. */
  #confirmedRead = 0;
  #lastSeq = 0;
  #replyCount = 0;
  #isFollowing;
  /** Counts the changes to the thread's state. A response is outdated if this number changed during its request. */
  #version = 0;
  #replies = new Replies((cursor, limit) => this.#page(cursor, limit));
  #sendRead = coalesce(() => this.#sendReadNow());
  #fetchState = coalesce(async () => {
    await this.#page(void 0, 1);
  });
  /** @internal */
  constructor(context, room, outbox, seq) {
    super();
    this.seq = seq;
    this.#context = context;
    this.#path = { room, seq };
    this.#outbox = outbox;
    this.#timeline = new Timeline(
      () => context.me(),
      context.messagesMax,
      seq,
      () => {
        this.pendingChanged();
      }
    );
  }
  /** The message that started the thread, available after `load()`. It is redacted if retention has removed it. */
  get root() {
    return this.#root;
  }
  /** The loaded replies, oldest first, followed by those that are still being sent. */
  get messages() {
    const { messages } = this.#timeline;
    this.#messages ??= [...messages, ...this.#outbox.excluding(messages)].filter(({ thread }) => thread === this.seq);
    return this.#messages;
  }
  get unread() {
    return this.#unread;
  }
  /** How many unread replies mention the user. */
  get mentions() {
    return this.#mentions;
  }
  /** The seq up to which the user has read the replies, or 0. */
  get read() {
    return this.#read;
  }
  /** Whether the user follows the thread, after `load()`. Undefined until the first reply, because nodes do not say. */
  get isFollowing() {
    return this.#isFollowing;
  }
  get hasOlder() {
    return this.#timeline.hasOlder;
  }
  get hasNewer() {
    return this.#timeline.hasNewer;
  }
  get isLoading() {
    return this.#timeline.isLoading;
  }
  /**
   * Loads the first replies, or those around a seq, the first unread reply or the newest one. If no reply is unread,
   * "unread" is the same as "newest".
   */
  async load({ around = 1 } = {}) {
    await this.#timeline.load(`around ${around}`, "replace", async () => {
      if (around !== "unread") {
        return this.#replies.around(around === "newest" ? Infinity : around);
      }
      const { read, unread } = await this.#page(void 0, 1);
      return this.#replies.around(unread > 0 ? read + 1 : Infinity);
    });
  }
  async loadOlder() {
    if (this.hasOlder) {
      await this.#timeline.load("older", "before", () => this.#replies.before(this.#timeline.first));
    }
  }
  async loadNewer() {
    if (this.hasNewer) {
      await this.#timeline.load("newer", "after", () => this.#replies.after(this.#timeline.last));
    }
  }
  /** Sends a reply to this thread, like `Room.send`. */
  async send(message) {
    const reply = typeof message === "string" ? { text: message } : message;
    const sent = this.#outbox.add({ ...reply, thread: this.seq });
    this.#loadRest().catch(() => void 0);
    return sent;
  }
  /** Sends a reply that grows by each token, like `Room.stream`. */
  stream(tokens, options = {}) {
    return this.#context.quorate.stream(this.#path.room, tokens, { ...options, thread: this.seq });
  }
  /** Marks the replies up to `seq` as read, by default all. Sends no request if they are already marked. */
  async markRead(seq = this.#lastSeq) {
    const read = Math.min(seq, this.#lastSeq);
    if (read > this.#read) {
      this.#read = read;
      if (read === this.#lastSeq) {
        this.#unread = this.#mentions = 0;
      }
      this.#context.changes.add(this);
      await this.#sendRead();
    }
  }
  /** Follows the thread, so that its replies notify the user and count in `threadUnread`. `false` stops that. */
  async follow(isFollowing = true) {
    const [{ quorate: quorate2 }, route] = [this.#context, "/v1/rooms/{room}/threads/{seq}/follow"];
    await (isFollowing ? quorate2.put(route, { path: this.#path }) : quorate2.delete(route, { path: this.#path }));
    this.#setFollowing(this.#lastSeq === 0 ? void 0 : isFollowing);
  }
  /** @internal */
  get isLoaded() {
    return this.#timeline.isLoaded;
  }
  /** @internal Loads the replies again, because the feed has missed events. */
  async reload() {
    const around = this.hasNewer ? this.#timeline.first : this.isWatched ? "unread" : "newest";
    this.#lastSeq = this.#read = this.#confirmedRead = 0;
    this.#replies.forgetCursors();
    this.#timeline.detach();
    await this.load({ around });
  }
  /** @internal Loads the counts and `isFollowing` again, because the feed has them only for the whole room. */
  refresh() {
    if (this.isWatched && this.#lastSeq > 0) {
      this.#fetchState().catch(() => void 0);
    }
  }
  /** @internal */
  pendingChanged() {
    this.#messages = void 0;
    this.#context.changes.add(this);
  }
  /** @internal */
  find(seq) {
    return seq === this.seq ? this.#root : this.#timeline.find(seq);
  }
  /** @internal */
  apply(event) {
    if (event.event === "read") {
      this.refresh();
    } else if (event.event === "message" && event.data.thread === this.seq) {
      if (event.data.seq > this.#lastSeq) {
        this.#countReply(event.data);
      }
      this.#timeline.apply(event);
      this.pendingChanged();
    } else if (event.event === "delta") {
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq) {
        this.#root = applyDelta(this.#root, event.data);
        this.#context.changes.add(this);
      }
    } else if (event.event === "edit" || event.event === "redact" || event.event === "reaction") {
      const reply = this.#timeline.find(event.data.seq);
      if (event.event === "redact" && reply && this.#isUnread(reply)) {
        this.#version += 1;
        this.#unread = Math.max(this.#unread - 1, 0);
        this.#mentions = Math.max(this.#mentions - Number(this.#mentionsUser(reply)), 0);
      }
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq && event.event !== "reaction") {
        this.#version += 1;
        this.#root = event.event === "edit" ? applyEdit(this.#root, event.data) : applyRedaction(this.#root, event.data);
        this.pendingChanged();
      }
    }
  }
  #isUnread({ seq, kind, redacted_at }) {
    return seq > this.#read && kind !== "system" && redacted_at === void 0;
  }
  #mentionsUser({ mentions }) {
    return mentions !== "room" && (mentions?.includes(this.#context.me().user) ?? false);
  }
  #countReply(reply) {
    const isMine = reply.sender_id === this.#context.me().id;
    const isFirst2 = this.#lastSeq === 0;
    this.#version += 1;
    this.#lastSeq = reply.seq;
    this.#replyCount += 1;
    if (isMine) {
      this.#read = this.#confirmedRead = reply.seq;
      this.#unread = this.#mentions = 0;
    } else if (this.#isUnread(reply)) {
      this.#unread += 1;
      this.#mentions += Number(this.#mentionsUser(reply));
    }
    if (isMine || this.#mentionsUser(reply)) {
      this.#setFollowing(true);
    } else if (isFirst2 && this.isLoaded) {
      this.#fetchState().catch(() => void 0);
    }
  }
  #setFollowing(isFollowing) {
    this.#version += 1;
    this.#isFollowing = isFollowing;
    this.#context.changes.add(this);
  }
  async #loadRest() {
    if (this.hasNewer && this.#replyCount > this.#context.messagesMax) {
      await this.load({ around: "newest" });
    }
    while (this.hasNewer) {
      await this.loadNewer();
    }
  }
  async #sendReadNow() {
    const seq = this.#read;
    if (seq <= this.#confirmedRead) {
      return;
    }
    try {
      await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", { path: this.#path, body: { seq } });
    } catch (error) {
      this.#read = this.#confirmedRead;
      throw error;
    }
    this.#version += 1;
    this.#confirmedRead = Math.max(this.#confirmedRead, seq);
    if (seq < this.#lastSeq && !this.isWatched) {
      await this.#fetchState();
    }
  }
  /** Fetches a page of replies, and takes the thread's state from it. */
  async #page(cursor, limit) {
    const version = this.#version;
    const page = await this.#fetchPage({ cursor, limit });
    if (version !== this.#version) {
      this.#fetchState().catch(() => void 0);
    }
    if (version === this.#version || !this.#root) {
      this.#root = keepLongerText(page.message, this.#root);
      this.#lastSeq = Math.max(this.#lastSeq, page.last_seq);
      this.#replyCount = page.replies;
      this.#isFollowing = page.last_seq === 0 ? void 0 : page.following;
      this.#confirmedRead = Math.max(this.#confirmedRead, page.read);
      if (page.read >= this.#read) {
        [this.#read, this.#unread, this.#mentions] = [page.read, page.unread, page.mentions || 0];
      }
      this.#context.changes.add(this);
    }
    return page;
  }
  async #fetchPage(query) {
    const { quorate: quorate2 } = this.#context;
    try {
      return await quorate2.get("/v1/rooms/{room}/threads/{seq}", { path: this.#path, query });
    } catch (error) {
      if (!hasCode(error, "not_found")) {
        throw error;
      }
      const message = await quorate2.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
      return { message, messages: [], replies: 0, last_seq: 0, read: 0, unread: 0, mentions: 0, following: false };
    }
  }
};

// ../sdk/typescript/src/chat/thread-list.ts
var LISTED_MAX = 1e3;
var REFRESH_DELAY_MS = 200;
var ThreadList = class extends Store {
  #context;
  #room;
  #hasUnread;
  #threads;
  #hasMore = false;
  /** The number of threads to load, or 0 before the first `load()`. */
  #count = 0;
  #fetch = coalesce(() => this.#fetchNow());
  #refresh = coalesce(() => sleep(REFRESH_DELAY_MS).then(() => this.isWatched ? this.#fetch() : void 0));
  /** @internal With `hasUnread`, the list has only unread threads. The function says whether the room has any. */
  constructor(context, room, hasUnread) {
    super();
    this.#context = context;
    this.#room = room;
    this.#hasUnread = hasUnread;
  }
  /** The threads, after `load()`. */
  get threads() {
    return this.#threads;
  }
  /** Whether the room has more such threads than the list. */
  get hasMore() {
    return this.#hasMore;
  }
  /** Whether the list has its maximum of 1000 threads. */
  get isFull() {
    return (this.#threads?.length ?? 0) >= LISTED_MAX;
  }
  /** Loads the first `count` threads, at most 1000. */
  async load(count = LISTED_MAX) {
    this.#count = Math.min(count, LISTED_MAX);
    await this.#fetch();
  }
  /** Marks the listed threads as read. Replies that the list does not count yet stay unread. */
  async markRead() {
    for (const { message, last_seq, read } of this.#threads ?? []) {
      const request = { path: { room: this.#room, seq: message.seq }, body: { seq: last_seq } };
      if (read < last_seq) {
        await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", request).catch((error) => {
          if (!hasCode(error, "not_found")) {
            throw error;
          }
        });
      }
    }
  }
  /** @internal */
  apply({ event, data }) {
    const has = (seq) => this.#threads?.some(({ message }) => message.seq === seq) ?? false;
    if (event === "read" || event === "message" && data.thread !== void 0 && (!this.#hasUnread || has(data.thread)) || (event === "edit" || event === "redact") && has(data.seq)) {
      this.refresh();
    }
  }
  /** @internal A failure is ignored, because the list is loaded again when the feed reconnects. */
  refresh() {
    if (this.#count > 0 && this.isWatched) {
      this.#refresh().catch(() => void 0);
    }
  }
  /** @internal */
  unload() {
    if (!this.isWatched) {
      this.#threads = void 0;
      this.#count = 0;
    }
  }
  /** @internal */
  end() {
    this.#count = 0;
  }
  async #fetchNow() {
    const threads = [];
    let cursor;
    let hasMore = this.#hasUnread?.() ?? true;
    while (hasMore && threads.length < this.#count) {
      const limit = Math.min(this.#count - threads.length, PAGE_MAX);
      const page = await this.#context.quorate.get("/v1/rooms/{room}/threads", {
        path: { room: this.#room },
        query: { cursor, limit, unread: this.#hasUnread && "true" }
      });
      threads.push(...page.threads);
      cursor = page.next_cursor;
      hasMore = cursor !== void 0;
    }
    if (threads.length > 0 || this.#threads?.length !== 0) {
      this.#threads = threads;
      this.#hasMore = hasMore;
      this.#context.changes.add(this);
    }
  }
};

// ../sdk/typescript/src/chat/typing.ts
var EXPIRES_AFTER_MS = 6e3;
var REPORT_INTERVAL_MS = 3e3;
var TypingUsers = class {
  #changed;
  #timers = /* @__PURE__ */ new Map();
  names = [];
  constructor(changed) {
    this.#changed = changed;
  }
  set(user, isTyping) {
    const wasTyping = this.#timers.has(user);
    clearTimeout(this.#timers.get(user));
    this.#timers.delete(user);
    if (isTyping) {
      const expire = () => {
        this.set(user, false);
      };
      this.#timers.set(user, setTimeout(expire, EXPIRES_AFTER_MS));
    }
    if (isTyping !== wasTyping) {
      this.names = [...this.#timers.keys()];
      this.#changed();
    }
  }
  clear() {
    for (const user of this.names) {
      this.set(user, false);
    }
  }
};
var TypingReporter = class {
  #report;
  /** When typing was last reported. `undefined` if the user is not shown as typing. */
  #reportedAt;
  constructor(report) {
    this.#report = report;
  }
  set(isTyping) {
    const now = performance.now();
    const isDue = isTyping ? now - (this.#reportedAt ?? -Infinity) >= REPORT_INTERVAL_MS : this.#reportedAt !== void 0;
    if (isDue) {
      this.#reportedAt = isTyping ? now : void 0;
      this.#report(isTyping).catch(() => void 0);
    }
  }
  /** Resets the state without a request, because sending a message clears the indicator. */
  sent() {
    this.#reportedAt = void 0;
  }
};

// ../sdk/typescript/src/chat/room.ts
var THREADS_MAX = 20;
var Room = class extends Store {
  name;
  /** All threads of the room. */
  threadList;
  /** The threads that count in `threadUnread` or `threadMentions`. */
  unreadThreadList;
  #context;
  #history;
  #timeline;
  #outbox;
  #typingUsers;
  #typing;
  #receipts;
  #threads = /* @__PURE__ */ new Map();
  #summary;
  #messages;
  #pins;
  #pinsRequestId = 0;
  #peer;
  #isPeerRequested = false;
  /** @internal */
  constructor(context, summary) {
    super();
    const { quorate: quorate2 } = context;
    const path = { room: summary.room };
    const me2 = () => context.me();
    const changed = () => {
      this.#messages = void 0;
      context.changes.add(this);
    };
    this.name = summary.room;
    this.#context = context;
    this.#summary = summary;
    this.#outbox = new Outbox({
      me: me2,
      post: (body) => quorate2.post("/v1/rooms/{room}/messages", { path, body }),
      lastSeq: () => this.#summary.last_message?.seq ?? 0,
      changed: () => {
        changed();
        for (const thread of this.#threads.values()) {
          thread.pendingChanged();
        }
      }
    });
    this.#history = new History(context, summary.room, this.#outbox, changed);
    this.#timeline = this.#history.timeline;
    this.threadList = new ThreadList(context, summary.room);
    this.unreadThreadList = new ThreadList(context, summary.room, () => this.threadUnread + this.threadMentions > 0);
    this.#typingUsers = new TypingUsers(changed);
    this.#typing = new TypingReporter((typing) => quorate2.put("/v1/rooms/{room}/typing", { path, body: { typing } }));
    this.#receipts = new Receipts(quorate2, summary.room, changed);
  }
  /** The room's entry in the user's room list, with `title`, `kind`, `role`, `last_message`, `muted` and more. */
  get summary() {
    return this.#summary;
  }
  get title() {
    return this.#summary.title ?? this.peer ?? this.name;
  }
  /** False if the room is read-only for the user, who can then neither send nor edit. */
  get maySend() {
    const { send, role } = this.#summary;
    return send !== "moderators" || role !== "member" || this.#context.me().role === "admin";
  }
  /** How many messages the user has not read. */
  get unread() {
    return this.#summary.unread;
  }
  /** How many unread messages mention the user, counted up to 100. */
  get mentions() {
    return this.#summary.mentions;
  }
  /** How many replies the user has not read in the threads that they follow. */
  get threadUnread() {
    return this.#summary.thread_unread || 0;
  }
  /** How many replies mention the user and are unread in their thread, counted up to 100. */
  get threadMentions() {
    return this.#summary.thread_mentions || 0;
  }
  /**
   * The loaded messages, oldest first, followed by those that are still being sent. Thread replies are in
   * `thread(seq).messages`.
   */
  get messages() {
    const { messages, hasNewer } = this.#timeline;
    this.#messages ??= [...messages, ...hasNewer ? [] : this.#outbox.excluding(messages)].filter(
      ({ thread }) => thread === void 0
    );
    return this.#messages;
  }
  /** Whether `loadOlder()` can load more messages. */
  get hasOlder() {
    return this.#timeline.hasOlder;
  }
  /** Whether there are messages after the loaded ones. `loadNewer()` loads more, and `load()` jumps to the newest. */
  get hasNewer() {
    return this.#timeline.hasNewer;
  }
  get isLoading() {
    return this.#history.isLoading;
  }
  /** The other users who are typing. */
  get typing() {
    return this.#typingUsers.names;
  }
  /** How far each member has read, after `loadReceipts()`. */
  get receipts() {
    return this.#receipts.all;
  }
  /** The pinned messages, after `loadPins()`. */
  get pins() {
    return this.#pins ?? [];
  }
  /**
   * The other member of a direct room. The first access starts loading it, and subscribers are notified when it
   * arrives.
   */
  get peer() {
    if (this.#summary.kind === "direct" && !this.#isPeerRequested) {
      this.#isPeerRequested = true;
      void this.#findPeer();
    }
    return this.#peer;
  }
  /** Loads the newest messages, or the messages around the seq `around`. */
  async load({ around } = {}) {
    this.#context.loadStarted(this);
    await this.#history.load(around);
  }
  async loadOlder() {
    if (this.hasOlder) {
      this.#context.loadStarted(this);
      await this.#history.loadMore("before");
    }
  }
  async loadNewer() {
    if (this.hasNewer) {
      this.#context.loadStarted(this);
      await this.#history.loadMore("after");
    }
  }
  /**
   * Shows the message immediately, and sends it after the earlier ones. Resolves when it is stored, or with `state`
   * "failed" when sending has failed.
   */
  async send(message) {
    this.#typing.sent();
    const sent = this.#outbox.add(typeof message === "string" ? { text: message } : message);
    if (this.#timeline.hasNewer) {
      this.load().catch(() => void 0);
    }
    return sent;
  }
  /** Sends a message that grows by each token. See `Quorate.stream`. It does not wait for pending messages. */
  stream(tokens, options) {
    this.#typing.sent();
    return this.#context.quorate.stream(this.name, tokens, options);
  }
  /** Asks the writer of a streaming message to finish it. */
  async stop(seq) {
    await this.#context.quorate.post("/v1/rooms/{room}/messages/{seq}/stop", { path: { room: this.name, seq } });
  }
  /**
   * Sends JSON to the member `to`, or else to all members, who get it with `chat.on("signal", …)`. It is never stored,
   * and may be lost or arrive twice.
   */
  async signal(type, data, { to } = {}) {
    const body = { type, data: data ?? void 0, to };
    await this.#context.quorate.post("/v1/rooms/{room}/signals", { path: { room: this.name }, body });
  }
  /**
   * Reports that the user is typing. Call it on every keystroke; it sends at most one request every 3 s. Sending a
   * message clears the indicator.
   */
  setTyping(isTyping = true) {
    this.#typing.set(isTyping);
  }
  /** Marks the messages up to `seq` as read, by default all. Sends no request if they are already marked. */
  markRead(seq = this.#summary.last_seq) {
    const summary = this.#summary;
    if (seq <= summary.read) {
      return;
    }
    if (seq >= summary.last_seq) {
      this.#setSummary({ ...summary, read: seq, unread: 0, mentions: 0 });
    }
    this.#receipts.markRead(seq);
  }
  /** Changes the text or other parts of a message. The text of a streaming message cannot be changed. */
  async edit(seq, change) {
    const { files, ...rest } = typeof change === "string" ? { text: change } : change;
    const body = { ...rest, files: files && fileIds(files) };
    await this.#context.quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq }, body });
  }
  /** Permanently removes the content of a message. */
  async redact(seq) {
    await this.#context.quorate.delete("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq } });
  }
  /** Adds a reaction. `key` is an emoji or a short word. */
  async react(seq, key) {
    const path = { room: this.name, seq, key };
    await this.#context.quorate.put("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path });
  }
  /** Removes the caller's reaction. Owners and moderators can name another `user`. */
  async unreact(seq, key, user) {
    const path = { room: this.name, seq, key };
    const query = user === void 0 ? {} : { user };
    await this.#context.quorate.delete("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path, query });
  }
  async pin(seq) {
    await this.#context.quorate.put("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }
  async unpin(seq) {
    await this.#context.quorate.delete("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }
  async loadPins() {
    this.#pinsRequestId += 1;
    const requestId = this.#pinsRequestId;
    const { pins } = await this.#context.quorate.get("/v1/rooms/{room}/pins", { path: { room: this.name } });
    if (requestId === this.#pinsRequestId) {
      this.#pins = pins;
      this.#context.changes.add(this);
    }
  }
  loadReceipts() {
    return this.#receipts.load();
  }
  /** Sets who may send, and the wait of slow mode (0 turns it off). For owners and moderators. */
  async setPosting(posting) {
    await this.#context.quorate.patch("/v1/rooms/{room}", { path: { room: this.name }, body: posting });
  }
  /** Reports a message to the admins and the room's moderators. */
  async report(seq, reason) {
    const path = { room: this.name, seq };
    await this.#context.quorate.post("/v1/rooms/{room}/messages/{seq}/reports", { path, body: { reason } });
  }
  /** Yields the room's open reports. For owners and moderators. */
  reports() {
    return paginate(
      (query) => this.#context.quorate.get("/v1/rooms/{room}/reports", { path: { room: this.name }, query }),
      ({ reports }) => reports
    );
  }
  /** Takes a report off the room's list. It stays open for the admins. */
  async dismissReport(report) {
    await this.#context.quorate.delete("/v1/rooms/{room}/reports/{report}", { path: { room: this.name, report } });
  }
  /** Turns this room's notifications off, or back on with `false`. */
  async mute(muted = true) {
    await this.#context.quorate.put("/v1/rooms/{room}/settings", { path: { room: this.name }, body: { muted } });
  }
  /** Leaves the room. A direct room is only hidden, until its next message. */
  async leave() {
    const path = { room: this.name, user: this.#context.me().user };
    await this.#context.quorate.delete("/v1/rooms/{room}/members/{user}", { path });
  }
  /** Returns the thread of replies to the message with this seq. */
  thread(seq) {
    const thread = this.#threads.get(seq) ?? new Thread(this.#context, this.name, this.#outbox, seq);
    this.#threads.delete(seq);
    this.#threads.set(seq, thread);
    evictUnwatched(this.#threads, THREADS_MAX);
    return thread;
  }
  /** @internal */
  get hasMessages() {
    return this.#timeline.isLoaded;
  }
  /** @internal */
  unloadMessages() {
    this.#timeline.unload();
    evictUnwatched(this.#threads, 0);
    this.threadList.unload();
    this.unreadThreadList.unload();
  }
  /** @internal Resends unsent messages and receipts after the feed has connected, and refreshes the threads. */
  connected() {
    void this.#outbox.send();
    void this.#receipts.flush();
    this.#refreshThreads();
  }
  /**
   * @internal Applies the summary from a reloaded room list and reloads the room's data. Called when the feed has
   * missed events.
   */
  async reload(summary) {
    this.#setSummary(summary);
    this.#outbox.dropSent(summary.last_seq);
    const reloads = [...this.#threads.values()].filter((thread) => thread.isLoaded).map((thread) => thread.reload());
    if (this.hasMessages) {
      this.#timeline.detach();
      reloads.push(this.load());
    }
    if (this.#pins) {
      reloads.push(this.loadPins());
    }
    if (this.#receipts.isLoaded) {
      reloads.push(this.loadReceipts());
    }
    await Promise.allSettled(reloads);
  }
  /**
   * @internal Applies a room summary unless it is older than the current one. The summary may already include messages
   * that the feed has not delivered yet.
   */
  refresh(summary) {
    if (summary.last_seq >= this.#summary.last_seq) {
      this.#setSummary(summary);
    }
  }
  /** @internal Stops the room's activity, because the user has left it or the chat was closed. */
  end() {
    this.#outbox.end();
    this.#receipts.end();
    this.#typingUsers.clear();
    this.threadList.end();
    this.unreadThreadList.end();
  }
  /** @internal Applies a feed event for this room. */
  apply(event) {
    const me2 = this.#context.me();
    switch (event.event) {
      case "message":
        this.#timeline.apply(event);
        this.#outbox.arrived(event.data);
        this.#typingUsers.set(event.data.sender, false);
        this.#receipts.sent(event.data);
        this.#setSummary(withMessage(this.#summary, event.data, me2));
        break;
      case "edit":
      case "redact":
        if (event.event === "redact" && event.data.sender !== void 0) {
          this.#senderErased(event.data.seq);
        }
        this.#timeline.apply(event);
        this.#setSummary(withEdit(this.#summary, event));
        break;
      case "delta":
      case "reaction":
        this.#timeline.apply(event);
        break;
      case "pin":
        if (this.#pinsRequestId > 0) {
          this.loadPins().catch(() => void 0);
        }
        break;
      case "room":
        this.#setSummary(withRoom(this.#summary, event.data));
        break;
      case "member":
        if (event.data.user === me2.user && event.data.role) {
          this.#setSummary({ ...this.#summary, role: event.data.role });
        }
        break;
      case "read":
        this.#setSummary(withThreadCounts(this.#summary, event.data));
        if (!this.#receipts.isOutdated(event.data)) {
          this.#setSummary(withRead(this.#summary, event.data));
        }
        break;
      case "receipt":
        this.#receipts.apply(event.data);
        break;
      case "typing":
        if (event.data.user !== me2.user) {
          this.#typingUsers.set(event.data.user, event.data.typing);
        }
    }
    for (const view of [this.threadList, this.unreadThreadList, ...this.#threads.values()]) {
      view.apply(event);
    }
  }
  /** Reports the sender of a message in memory as erased, because the event does not carry their id. */
  #senderErased(seq) {
    const views = [this.#timeline, ...this.#threads.values()];
    const known = [this.#summary.last_message, ...views.map((view) => view.find(seq))].find((one) => one?.seq === seq);
    if (known?.sender_id !== void 0) {
      this.#context.senderErased(known.sender_id);
    }
  }
  #refreshThreads() {
    for (const view of [this.threadList, this.unreadThreadList, ...this.#threads.values()]) {
      view.refresh();
    }
  }
  async #findPeer() {
    try {
      const path = { room: this.name };
      const { members } = await this.#context.quorate.get("/v1/rooms/{room}/members", { path });
      this.#peer = members.find(({ user }) => user !== this.#context.me().user)?.user;
      this.#setSummary({ ...this.#summary });
    } catch {
      this.#isPeerRequested = false;
    }
  }
  #setSummary(summary) {
    if (summary !== this.#summary) {
      this.#summary = summary;
      this.#context.changes.add(this);
      this.#context.summaryChanged();
    }
  }
};

// ../sdk/typescript/src/chat/rooms.ts
var BUFFERED_EVENTS_MAX2 = 1e3;
var Rooms = class {
  #context;
  #roomContext;
  /** The rooms in insertion order, least recently active first. */
  #rooms = /* @__PURE__ */ new Map();
  /** The rooms with messages in memory, least recently loaded first. */
  #loaded = /* @__PURE__ */ new Map();
  /** The rooms that are being loaded, each with the feed events buffered in the meantime. */
  #requests = /* @__PURE__ */ new Map();
  #list;
  #unread;
  constructor(context) {
    this.#context = context;
    this.#roomContext = {
      quorate: context.quorate,
      changes: context.changes,
      messagesMax: context.messagesMax,
      me: () => context.me(),
      summaryChanged: () => {
        this.#changed();
      },
      senderErased: (id) => {
        context.senderErased(id);
      },
      loadStarted: (room) => {
        this.#loadStarted(room);
      }
    };
  }
  get list() {
    this.#list ??= [...this.#rooms.values()].reverse();
    return this.#list;
  }
  get unread() {
    this.#unread ??= this.list.reduce(
      ({ rooms, unread, mentions }, room) => {
        const counts = room.unread > 0 && !room.summary.muted;
        return {
          rooms: rooms + (counts ? 1 : 0),
          unread: unread + (counts ? room.unread : 0),
          mentions: mentions + room.mentions
        };
      },
      { rooms: 0, unread: 0, mentions: 0 }
    );
    return this.#unread;
  }
  get(name) {
    return this.#rooms.get(name);
  }
  /** Returns the room, and loads it if it is not in memory. Rejects if the user is not a member. */
  async find(name) {
    return this.#rooms.get(name) ?? this.#request(name);
  }
  /**
   * Replaces the rooms with those of a reloaded room list. `summaries` has the most recently active room first.
   * Existing `Room` objects reload their data.
   */
  reload(summaries) {
    const before = new Map(this.#rooms);
    const listed = new Set(summaries.map(({ room }) => room));
    this.#rooms.clear();
    this.#requests.clear();
    for (const room of before.values()) {
      if (listed.has(room.name)) {
        continue;
      }
      if (room.isWatched) {
        this.#rooms.set(room.name, room);
        void this.#reloadUnlisted(room);
      } else {
        room.end();
      }
    }
    for (const summary of [...summaries].reverse()) {
      const room = before.get(summary.room);
      if (room?.summary.id === summary.id) {
        this.#rooms.set(room.name, room);
        void room.reload(summary);
      } else {
        room?.end();
        this.#rooms.set(summary.room, new Room(this.#roomContext, summary));
      }
    }
    this.#changed();
  }
  /** Applies a feed event to its room. */
  apply(event) {
    if (!("room" in event.data)) {
      return;
    }
    const { room: name } = event.data;
    const pending = this.#requests.get(name);
    const room = this.#rooms.get(name);
    if (event.event === "left") {
      this.#requests.delete(name);
      this.#remove(name);
    } else if (pending) {
      pending.events.push(event);
      if (pending.events.length > BUFFERED_EVENTS_MAX2) {
        this.#requests.delete(name);
      }
    } else if (event.event === "member" && event.data.summary) {
      this.#add(event.data.summary);
    } else if (room) {
      room.apply(event);
      if (event.event === "message") {
        this.#rooms.delete(name);
        this.#rooms.set(name, room);
        this.#changed();
      }
    } else if (event.event === "message") {
      this.#request(name).catch(() => void 0);
    }
  }
  connected() {
    for (const room of this.#rooms.values()) {
      room.connected();
    }
  }
  clear() {
    for (const name of [...this.#rooms.keys()]) {
      this.#remove(name);
    }
    this.#requests.clear();
  }
  #request(name) {
    const pending = this.#requests.get(name);
    if (pending) {
      return pending.promise;
    }
    const events = [];
    const promise = this.#fetchRoom(name, events);
    this.#requests.set(name, { promise, events });
    return promise;
  }
  async #fetchRoom(name, events) {
    const isCurrent = () => this.#requests.get(name)?.events === events;
    try {
      const summary = await this.#fetchSummary(name);
      if (!isCurrent()) {
        return await this.find(name);
      }
      this.#requests.delete(name);
      return this.#context.changes.batch(() => {
        const room = this.#add(summary);
        for (const event of events) {
          this.apply(event);
        }
        return room;
      });
    } catch (error) {
      if (isCurrent()) {
        this.#requests.delete(name);
      }
      throw error;
    }
  }
  async #fetchSummary(name) {
    const { rooms } = await this.#context.quorate.get("/v1/overview", { query: { room: name } });
    const [summary] = rooms;
    if (!summary) {
      throw new TypeError(`the overview of room ${JSON.stringify(name)} is empty`);
    }
    return summary;
  }
  async #reloadUnlisted(room) {
    try {
      await room.reload(await this.#fetchSummary(room.name));
    } catch (error) {
      if (isRefusal(error)) {
        this.#remove(room.name);
      }
    }
  }
  #add(summary) {
    let room = this.#rooms.get(summary.room);
    if (room?.summary.id === summary.id) {
      room.refresh(summary);
    } else {
      room?.end();
      room = new Room(this.#roomContext, summary);
    }
    this.#rooms.delete(room.name);
    this.#rooms.set(room.name, room);
    evictUnwatched(this.#rooms, this.#context.roomsMax);
    this.#changed();
    return room;
  }
  #remove(name) {
    this.#rooms.get(name)?.end();
    this.#rooms.delete(name);
    this.#loaded.delete(name);
    this.#changed();
  }
  #loadStarted(room) {
    this.#loaded.delete(room.name);
    this.#loaded.set(room.name, room);
    const before = [...this.#loaded.values()];
    evictUnwatched(this.#loaded, this.#context.loadedRoomsMax);
    for (const old of before) {
      if (!this.#loaded.has(old.name)) {
        old.unloadMessages();
      }
    }
  }
  #changed() {
    this.#list = void 0;
    this.#unread = void 0;
    this.#context.changed();
  }
};

// ../sdk/typescript/src/chat/chat.ts
var OVERVIEW_PAGE = 200;
var WATCHED_MAX2 = 500;
var WATCHED_LENGTH_MAX = 24e3;
var PAUSE_MAX_MS4 = 1e4;
var Chat = class extends Store {
  /** The underlying client, for all other calls of docs/API.md. */
  quorate;
  #changes = new ChangeBatcher();
  #people;
  #rooms;
  #roomsMax;
  #listeners = /* @__PURE__ */ new Map();
  /**
   * For each room, the sequence number of the last message that was passed to listeners. It is used to filter out
   * message events that arrive twice.
   */
  #lastEmittedSeq = /* @__PURE__ */ new Map();
  #me = { user: "", id: -1, role: "user" };
  #invitations = [];
  #invitationsRequestId = 0;
  #watched = [];
  #status = "closed";
  #suspension;
  #feed;
  /** The number of failures since the last successful connection. */
  #failures = 0;
  #running = new AbortController();
  constructor(options = {}) {
    super();
    const { roomsMax = 1e3, loadedRoomsMax = 20, messagesMax = 1e3 } = options;
    const quorate2 = new Quorate(options);
    const changes = this.#changes;
    const me2 = () => this.#me;
    const changed = () => {
      changes.add(this);
    };
    this.quorate = quorate2;
    this.#roomsMax = roomsMax;
    this.#people = new People(quorate2, changed);
    const senderErased = (id) => {
      this.#people.forget(id);
    };
    this.#rooms = new Rooms({ quorate: quorate2, changes, roomsMax, loadedRoomsMax, messagesMax, me: me2, changed, senderErased });
  }
  get status() {
    return this.#status;
  }
  /**
   * The error that closed the chat because the user is suspended. The session stays, so `resume()` succeeds once the
   * suspension has ended.
   */
  get suspension() {
    return this.#suspension;
  }
  /** The signed-in user. */
  get me() {
    return this.#me.id < 0 ? void 0 : this.#me;
  }
  /** The user's rooms, most recently active first. Returns a new array whenever any of them has changed. */
  get rooms() {
    return this.#rooms.list;
  }
  get unread() {
    return this.#rooms.unread;
  }
  /** The unread replies in the threads that the user follows, without muted rooms. */
  get threadUnread() {
    return this.rooms.reduce((sum, room) => sum + (room.summary.muted ? 0 : room.threadUnread), 0);
  }
  /** The unread mentions in the threads of all rooms. */
  get threadMentions() {
    return this.rooms.reduce((sum, room) => sum + room.threadMentions, 0);
  }
  /** Rooms that the user may `join()` or `decline()`. */
  get invitations() {
    return this.#invitations;
  }
  get files() {
    return this.quorate.files;
  }
  get notifications() {
    return this.quorate.notifications;
  }
  /** Finds messages in the user's rooms by words and "phrases". */
  search(words, options) {
    return this.quorate.search(words, options);
  }
  /** Returns the room if it is in memory. */
  room(name) {
    return this.#rooms.get(name);
  }
  /**
   * Returns the profile for a message's `sender_id` or a current user name. The first call starts loading it and
   * returns `undefined`. Subscribers are notified when the profile arrives or changes.
   */
  person(idOrName) {
    return this.#people.get(idOrName);
  }
  /** Returns the presence of a user that was passed to `watchPresence()`. */
  presence(user) {
    return this.#people.presence(user);
  }
  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume() {
    try {
      await this.#start(() => this.quorate.resume());
    } catch (error) {
      if (!hasCode(error, "unauthenticated")) {
        throw error;
      }
    }
    return this.quorate.isSignedIn;
  }
  /** Signs in, and resolves when the rooms are loaded. */
  async signIn(credentials) {
    await this.#start(() => this.quorate.signIn(credentials));
  }
  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user) {
    await this.#start(() => this.quorate.signUp(user));
  }
  async signOut() {
    this.#stop("signed-out");
    await this.quorate.signOut();
  }
  /** Closes the connection but stays signed in. Call `resume()` to reconnect. */
  close() {
    this.#stop("closed");
  }
  /** Returns a room that the user is a member of, and loads it if it is not in memory. */
  open(name) {
    return this.#rooms.find(name);
  }
  /** Joins a room that is open to the user. With `create`, creates a public room if it does not exist. */
  async join(name, { create = false } = {}) {
    const member = { path: { room: name, user: this.#me.user } };
    try {
      await this.quorate.put("/v1/rooms/{room}/members/{user}", member);
    } catch (error) {
      if (!create || !hasCode(error, "not_found")) {
        throw error;
      }
      try {
        await this.quorate.post("/v1/rooms", { body: { room: name, kind: "public" } });
      } catch (refusal) {
        if (!hasCode(refusal, "already_exists")) {
          throw refusal;
        }
        await this.quorate.put("/v1/rooms/{room}/members/{user}", member);
      }
    }
    return this.open(name);
  }
  async create(room) {
    await this.quorate.post("/v1/rooms", { body: room });
    return this.open(room.room);
  }
  /** Returns the room for direct messages with this user, and creates it if necessary. */
  async direct(user) {
    const { room } = await this.quorate.put("/v1/direct/{user}", { path: { user } });
    return this.open(room);
  }
  /** Declines an invitation. */
  async decline(room) {
    const path = { room, user: this.#me.user };
    await this.quorate.delete("/v1/rooms/{room}/invitations/{user}", { path });
  }
  /** Sets the users whose presence the feed reports, at most 500. */
  watchPresence(users) {
    let length = 0;
    const watched = [...new Set(users)].sort().filter((user) => {
      length += encodeURIComponent(user).length + "&presence=".length;
      return length <= WATCHED_LENGTH_MAX;
    });
    if (watched.join("/") !== this.#watched.join("/")) {
      this.#watched = watched.slice(0, WATCHED_MAX2);
      this.#people.watch(this.#watched);
      this.#feed?.watch(this.#watched);
    }
  }
  /**
   * Calls the listener for each event with this name, after the event has been applied. Returns a function that removes
   * the listener.
   */
  on(event, listener) {
    const listeners = this.#listeners.get(event) ?? /* @__PURE__ */ new Set();
    const entry = { callback: listener };
    this.#listeners.set(event, listeners.add(entry));
    return () => {
      listeners.delete(entry);
    };
  }
  /**
   * Stops all activity of the previous user, so that no pending request is sent as the next user, and then signs in.
   * Resolves when the user's list of rooms is loaded.
   */
  async #start(signIn) {
    this.#stop("connecting");
    const running = new AbortController();
    this.#running = running;
    try {
      await signIn();
      if (this.quorate.isSignedIn) {
        await new Promise((resolve, reject) => {
          this.#run(running.signal, resolve).then(resolve, reject);
        });
      }
    } finally {
      if (!this.#feed && !running.signal.aborted) {
        this.#stop(this.quorate.isSignedIn ? "closed" : "signed-out");
      }
    }
  }
  async #run(signal, ready) {
    let isReady = false;
    const isAborted = () => signal.aborted;
    while (!isAborted()) {
      try {
        if (!this.#feed) {
          this.#feed = await this.#loadOverview(signal);
          ready();
          isReady = true;
        }
        await this.#feed.run(signal);
      } catch (error) {
        if (isAborted()) {
          return;
        }
        if (!this.quorate.isSignedIn) {
          this.#stop("signed-out");
          throw error;
        }
        if (isRefusal(error) && error.cause === "suspended") {
          this.#stop("closed", error);
          throw error;
        }
        if (isRefusal(error) && !isReady) {
          throw error;
        }
        if (hasCode(error, "position_expired")) {
          this.#feed = void 0;
        }
        const pauseMs = backoffMs(this.#failures++, Math.random(), PAUSE_MAX_MS4);
        await sleep(pauseMs, signal).catch(() => void 0);
      }
    }
  }
  /**
   * Loads the user and the overview of their rooms. Returns an event feed that starts at the position at which the
   * overview was read.
   */
  async #loadOverview(signal) {
    const me2 = await this.quorate.get("/v1/me", { signal });
    const first = await this.quorate.get("/v1/overview", { query: { limit: OVERVIEW_PAGE }, signal });
    const rooms = [...first.rooms];
    for (let cursor = first.next_cursor; cursor !== void 0 && rooms.length < this.#roomsMax; ) {
      const page = await this.quorate.get("/v1/overview", { query: { limit: OVERVIEW_PAGE, cursor }, signal });
      rooms.push(...page.rooms);
      cursor = page.next_cursor;
    }
    signal.throwIfAborted();
    this.#me = me2;
    this.#lastEmittedSeq.clear();
    this.#invitations = first.invitations ?? [];
    this.#changes.batch(() => {
      this.#rooms.reload(rooms.slice(0, this.#roomsMax));
    });
    return new Feed(this.quorate, first.position, this.#watched, {
      apply: (events) => {
        this.#applyBatch(events);
      },
      connected: (isConnected) => {
        this.#setStatus(isConnected ? "online" : "connecting");
        if (isConnected) {
          this.#failures = 0;
          this.#rooms.connected();
        }
      }
    });
  }
  #applyBatch(events) {
    this.#changes.batch(() => {
      events.forEach((event) => {
        this.#applyEvent(event);
      });
    });
    for (const { event, data } of events) {
      if (event === "message") {
        if (data.seq <= (this.#lastEmittedSeq.get(data.room) ?? 0)) {
          continue;
        }
        this.#lastEmittedSeq.set(data.room, data.seq);
      }
      for (const { callback } of this.#listeners.get(event) ?? []) {
        runCallback(() => {
          callback(data);
        });
      }
    }
  }
  #applyEvent(event) {
    if (event.event === "member") {
      this.#people.forgetMissing();
    }
    switch (event.event) {
      case "invitation":
        this.#invitations = this.#invitations.filter(({ room }) => room !== event.data.room);
        this.#changes.add(this);
        if (event.data.invited) {
          void this.#reloadInvitations();
        }
        break;
      case "user":
        if ("user" in event.data && event.data.id === this.#me.id) {
          this.#me = { ...this.#me, user: event.data.user, guest: event.data.guest };
        }
        this.#people.apply(event.data);
        break;
      case "presence":
        this.#people.applyPresence(event.data);
        break;
      default:
        this.#rooms.apply(event);
    }
  }
  /** Reloads the invitations, because the event does not say who sent the invitation. */
  async #reloadInvitations() {
    this.#invitationsRequestId += 1;
    const requestId = this.#invitationsRequestId;
    try {
      const { invitations } = await this.quorate.get("/v1/me/invitations");
      if (requestId === this.#invitationsRequestId) {
        this.#invitations = invitations;
        this.#changes.add(this);
      }
    } catch {
    }
  }
  #stop(status, suspension) {
    this.#running.abort();
    this.#feed = void 0;
    this.#invitationsRequestId += 1;
    this.#changes.batch(() => {
      this.#rooms.clear();
      this.#people.clear();
      this.#invitations = [];
      this.#me = { user: "", id: -1, role: "user" };
      this.#suspension = suspension;
      this.#changes.add(this);
      this.#setStatus(status);
    });
  }
  #setStatus(status) {
    if (status !== this.#status) {
      this.#status = status;
      this.#changes.add(this);
    }
  }
};

// ../sdk/typescript/src/client/oidc.ts
var STORAGE_KEY2 = "quorate.sign-in";
var TICKET_PREFIX = "#quorate_ticket=";
async function leaveForIssuer(issuer, returnTo = location.href) {
  const [url, back] = [new URL(issuer.url), new URL(returnTo, location.href)];
  const pending = { hash: back.hash };
  back.hash = "";
  url.search = `return_to=${encodeURIComponent(back.href)}`;
  if (isSecureContext) {
    pending.verifier = randomId() + randomId();
    const hash2 = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(pending.verifier));
    url.search += `&challenge=${toBase64Url(hash2)}`;
  }
  sessionStorage.setItem(STORAGE_KEY2, JSON.stringify(pending));
  location.assign(url);
}
function takeTicket() {
  if (!location.hash.startsWith(TICKET_PREFIX)) {
    return void 0;
  }
  const ticket = location.hash.slice(TICKET_PREFIX.length);
  const pending = JSON.parse(sessionStorage.getItem(STORAGE_KEY2) ?? "null");
  sessionStorage.removeItem(STORAGE_KEY2);
  location.replace(`${location.href.slice(0, -location.hash.length)}#${pending?.hash.slice(1) ?? ""}`);
  return pending ? { ticket, verifier: pending.verifier } : void 0;
}

// ../sdk/react/src/ui/time.ts
var DAY_MS = 864e5;
var UNITS = [
  ["day", DAY_MS],
  ["hour", 36e5],
  ["minute", 6e4]
];
var formats = /* @__PURE__ */ new Map();
function timeFormats(locale) {
  const format = (date, options) => {
    const { language: language2 } = locale;
    const key = language2 + JSON.stringify(options);
    let found = formats.get(key);
    if (!found) {
      const preferred = typeof navigator === "undefined" ? [] : navigator.languages;
      found = new Intl.DateTimeFormat(preferred.find((name) => name.startsWith(language2)) ?? language2, options);
      formats.set(key, found);
    }
    return found.format(date);
  };
  const timeOf3 = (at2) => format(new Date(at2), { hour: "2-digit", minute: "2-digit" });
  return {
    timeOf: timeOf3,
    timeWithSecondsOf: (at2) => format(new Date(at2), { hour: "2-digit", minute: "2-digit", second: "2-digit" }),
    fullTimeOf: (at2) => format(new Date(at2), { dateStyle: "full", timeStyle: "short" }),
    dayOf: (at2) => {
      const date = new Date(at2);
      const days = daysAgo(date);
      if (days === 0 || days === 1) {
        return days === 0 ? locale.t.today : locale.t.yesterday;
      }
      const year = date.getFullYear() === (/* @__PURE__ */ new Date()).getFullYear() ? {} : { year: "numeric" };
      return format(date, { weekday: "long", month: "long", day: "numeric", ...year });
    },
    /** Returns the time for today's messages, and the day for older ones. */
    shortTimeOf: (at2) => {
      const date = new Date(at2);
      const days = daysAgo(date);
      if (days <= 0) {
        return timeOf3(at2);
      }
      return format(date, days < 7 ? { weekday: "short" } : { month: "short", day: "numeric" });
    }
  };
}
function inTime(ms, language2) {
  const [unit, unitMs] = UNITS.find(([, length]) => ms >= 2 * length) ?? ["second", 1e3];
  return new Intl.RelativeTimeFormat(language2).format(Math.ceil(ms / unitMs), unit);
}
function daysAgo(date) {
  const midnight = (day) => new Date(day.getFullYear(), day.getMonth(), day.getDate()).getTime();
  return Math.round((midnight(/* @__PURE__ */ new Date()) - midnight(date)) / DAY_MS);
}

// ../sdk/react/src/texts/errors.ts
function errorText(error, locale) {
  const { t: t4 } = locale;
  if (error instanceof QuorateError) {
    return causeText(error, locale) ?? t4.errors[error.code] ?? t4.failed(error.detail);
  }
  return t4.failed(String(error));
}
function causeText({ cause, code, detail, retryAfterMs = 1e3 }, { t: t4, language: language2 }) {
  const reason = detail.replace(/^[^:]*: ?/, "");
  switch (cause) {
    case "quota":
      return t4.quotaUsed;
    case "slow_mode":
      return t4.slowMode(inTime(retryAfterMs, language2));
    case "guesses":
      return t4.tooManyGuesses(inTime(retryAfterMs, language2));
    case "read_only":
      return t4.readOnly;
    case "check":
      return code === "forbidden" ? t4.checkRefused(reason) : t4.checkFailed;
    case "suspended": {
      const [, count, unit] = /^[^:]* (\d+) (min|hours|days):/.exec(detail) ?? [];
      const minutes = Number(count) * (unit === "days" ? 1440 : unit === "hours" ? 60 : 1);
      return t4.suspended(reason, count === void 0 ? void 0 : inTime(minutes * 6e4, language2));
    }
    default:
      return void 0;
  }
}

// ../sdk/react/src/files/format.ts
var PICTURES = ["image/jpeg", "image/png", "image/webp", "image/gif"];
var UNITS2 = ["B", "kB", "MB", "GB"];
function kindOf({ type }) {
  if (type.startsWith("video/")) {
    return "video";
  }
  return type.startsWith("audio/") ? "audio" : PICTURES.includes(type) ? "picture" : "other";
}
function fileFormats(locale) {
  const fileName = ({ name = locale.t.file }) => name.replace(/\p{Bidi_Control}/gu, "");
  return {
    fileName,
    sizeOf: (bytes2) => {
      const power = Math.max(
        UNITS2.findLastIndex((_4, index) => bytes2 >= 1e3 ** index),
        0
      );
      return `${(bytes2 / 1e3 ** power).toLocaleString(locale.language, { maximumFractionDigits: 1 })} ${UNITS2[power]}`;
    },
    /** Returns a short summary of a message: its text, or else the names of its files. */
    summaryOf: ({ text = "", files = [] }) => {
      if (text !== "" || files.length === 0) {
        return text;
      }
      const kept = files.filter(({ removed }) => !removed);
      return kept.length > 0 ? kept.map(fileName).join(", ") : locale.t.fileRemoved;
    },
    uploadErrorText: (error) => {
      const { t: t4 } = locale;
      if (error instanceof QuorateError && error.status === 413) {
        return t4.fileTooLarge;
      }
      if (error instanceof QuorateError && error.code === "conflict") {
        return t4.fileQuota;
      }
      return error instanceof DOMException ? t4.fileUnreadable : errorText(error, locale);
    }
  };
}

// ../sdk/react/src/context/ui.ts
var UiContext = Q(void 0);
function useUi() {
  const ui2 = T2(UiContext);
  if (!ui2) {
    throw new Error("the components and hooks of @quorate/react must be inside a <QuorateProvider>");
  }
  return ui2;
}
function createUi(state, locale, components = {}) {
  const { chat: chat2 } = state;
  const nameOf2 = (idOrName, fallback) => (idOrName === void 0 ? void 0 : chat2.person(idOrName)?.display_name) ?? fallback;
  return {
    chat: chat2,
    state,
    components,
    get t() {
      return locale.t;
    },
    ...timeFormats(locale),
    ...fileFormats(locale),
    errorText: (error) => errorText(error, locale),
    nameOf: nameOf2,
    /** Returns the room's title. A direct room is named after the other user. */
    titleOf: (room) => room.peer === void 0 ? room.title : nameOf2(room.peer, room.peer),
    /** Whether the user may remove others' messages, invite, and change the room. */
    canModerate: (room) => room.summary.role !== "member" && !chat2.me?.guest,
    open: (dialog) => {
      state.dialog.value = dialog;
    },
    close: () => {
      state.dialog.value = void 0;
    },
    showNotice: (text) => {
      state.showNotice(() => text);
    },
    /** Runs a user's action and shows a notice if it fails. Returns whether it succeeded. */
    runAction: async (work) => {
      try {
        await work();
        return true;
      } catch (error) {
        state.showNotice(() => errorText(error, locale));
        return false;
      }
    }
  };
}

// ../sdk/react/src/ui/icons.tsx
var paths = {
  back: "M15 5l-7 7 7 7",
  close: "M6 6l12 12M18 6L6 18",
  plus: "M12 5v14M5 12h14",
  find: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l4.5 4.5",
  send: "M4 12l16-8-6 16-3-7z",
  smile: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM8.5 14c1.8 2.6 5.2 2.6 7 0M9 9.5v.5M15 9.5v.5",
  thread: "M4 5h16v11H10l-4 4v-4H4zM8 9h8M8 12h5",
  edit: "M4 20l1-4L16 5l3 3L8 19z",
  remove: "M5 7h14M10 7V4h4v3M7 7l1 13h8l1-13",
  removeFile: "M6 3h8l4 4v14H6zM9.5 11l5 5M14.5 11l-5 5",
  people: "M9 5a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7zM3 20c0-7 12-7 12 0M16 5.5a3.5 3.5 0 0 1 0 6.2M18 14.5c2 .8 3 2.6 3 5.5",
  cluster: "M4 4h16v6H4zM4 14h16v6H4zM7.5 7v.1M7.5 17v.1",
  help: "M9 9c0-4 6.5-4 6.5 0 0 2.5-3.5 2.5-3.5 5.5M12 18.5v.1",
  down: "M12 5v14M6 13l6 6 6-6",
  attach: "M17 8v8a5 5 0 0 1-10 0V6.5a3.3 3.3 0 0 1 6.6 0V16a1.6 1.6 0 0 1-3.2 0V8",
  download: "M12 4v11M7 10l5 5 5-5M5 20h14",
  microphone: "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM6 11a6 6 0 0 0 12 0M12 17v4",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  stop: "M6 6h12v12H6z",
  muted: "M4 4l16 16M6 16h9M18 16c-2-2-2-4-2-6a4 4 0 0 0-6-3.5M8 9c0 3 0 5-2 7M10 19c1 1.5 3 1.5 4 0"
};
function Icon({ name }) {
  return /* @__PURE__ */ a3("svg", { className: "qr-icon", viewBox: "0 0 24 24", "aria-hidden": "true", children: /* @__PURE__ */ a3("path", { d: paths[name] }) });
}

// ../sdk/react/src/ui/touch.ts
var noHover;
function isTouchDevice() {
  noHover ??= matchMedia("(hover: none)");
  return noHover.matches;
}

// ../sdk/react/src/ui/text-field.ts
function fitToText(field) {
  if (field) {
    field.style.height = "auto";
    field.style.height = `${field.scrollHeight + field.offsetHeight - field.clientHeight}px`;
  }
}
function isComposing(keyEvent) {
  const event = "nativeEvent" in keyEvent ? keyEvent.nativeEvent : keyEvent;
  return event.isComposing || event.keyCode === 229;
}
function isSubmit(event) {
  return event.key === "Enter" && !event.shiftKey && !isComposing(event) && !isTouchDevice();
}
function fieldValue(form, name) {
  const value = new FormData(form).get(name);
  return typeof value === "string" ? value : "";
}
function focusField(field) {
  if (!isTouchDevice()) {
    field?.focus();
  }
}

// ../sdk/react/src/ui/dialog.tsx
function Dialog({ title, children }) {
  const { t: t4, close: close2 } = useUi();
  const dialog = _2(null);
  d2(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return /* @__PURE__ */ a3(
    "dialog",
    {
      ref: dialog,
      className: "qr-modal",
      "aria-label": title,
      onCancel: (event) => {
        event.preventDefault();
        close2();
      },
      onClick: (event) => {
        if (event.target === dialog.current) {
          close2();
        }
      },
      children: /* @__PURE__ */ a3("div", { className: "qr-dialog", children: [
        /* @__PURE__ */ a3("header", { children: [
          /* @__PURE__ */ a3("h2", { children: title }),
          /* @__PURE__ */ a3("button", { className: "qr-plain", type: "button", "aria-label": t4.close, onClick: close2, children: /* @__PURE__ */ a3(Icon, { name: "close" }) })
        ] }),
        children
      ] })
    }
  );
}
function Confirm({ question, confirmLabel, onConfirm }) {
  const { t: t4, close: close2 } = useUi();
  return /* @__PURE__ */ a3(Dialog, { title: question, children: /* @__PURE__ */ a3("div", { className: "qr-choices", children: [
    /* @__PURE__ */ a3("button", { type: "button", onClick: close2, children: t4.cancel }),
    /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-danger",
        type: "button",
        onClick: () => {
          close2();
          onConfirm();
        },
        children: confirmLabel
      }
    )
  ] }) });
}

// ../sdk/react/src/files/link.ts
var RENEWALS_MAX = 3;
var RENEWALS_MS = 6e4;
var RENEWAL_PAUSE_MS = 1e3;
function useLink(id, element, size = {}) {
  const { chat: chat2 } = useUi();
  const [url, setUrl] = s2(void 0);
  const [hasFailed, setHasFailed] = s2(false);
  const renewals = _2([]);
  const pause = _2(void 0);
  const request = (fresh) => {
    chat2.files.link(id, { ...size, fresh }).then(setUrl, () => {
      setHasFailed(true);
    });
  };
  const renew = () => {
    const now = Date.now();
    renewals.current = [...renewals.current.filter((at2) => at2 > now - RENEWALS_MS), now];
    setUrl(void 0);
    clearTimeout(pause.current);
    if (renewals.current.length > RENEWALS_MAX) {
      setHasFailed(true);
    } else {
      pause.current = setTimeout(request, (renewals.current.length - 1) * RENEWAL_PAUSE_MS, true);
    }
  };
  const retry = () => {
    renewals.current = [];
    setHasFailed(false);
    setUrl(void 0);
    request(true);
  };
  y2(() => {
    const observer = new IntersectionObserver(
      (entries) => {
        if (entries.some(({ isIntersecting }) => isIntersecting)) {
          observer.disconnect();
          request(false);
        }
      },
      { root: element.current?.closest(".qr-scroll-area"), rootMargin: "600px" }
    );
    if (element.current) {
      observer.observe(element.current);
    }
    return () => {
      clearTimeout(pause.current);
      observer.disconnect();
    };
  }, []);
  y2(() => {
    if (!hasFailed) {
      return;
    }
    let before = chat2.status;
    return chat2.subscribe(() => {
      if (before !== "online" && chat2.status === "online") {
        retry();
      }
      before = chat2.status;
    });
  }, [hasFailed]);
  return { url, hasFailed, renew, retry };
}

// ../sdk/react/src/files/message-files.tsx
var SIDE = 320;
function MessageFiles({ files }) {
  const views = { picture: Picture, audio: Player, video: Player, other: Download };
  return /* @__PURE__ */ a3("div", { className: "qr-files", children: files.map((file, index) => {
    const View = file.removed ? Removed : views[kindOf(file)];
    return /* @__PURE__ */ a3(View, { file }, `${index}/${file.id}`);
  }) });
}
function Removed() {
  const { t: t4 } = useUi();
  return /* @__PURE__ */ a3("p", { className: "qr-file-removed", children: t4.fileRemoved });
}
function Picture({ file }) {
  const { fileName, open: open2 } = useUi();
  const box = _2(null);
  const { width = SIDE, height = SIDE } = file;
  const { url, hasFailed, renew, retry } = useLink(file.id, box, { width: 2 * SIDE, height: 2 * SIDE });
  if (hasFailed) {
    return /* @__PURE__ */ a3(LoadFailed, { file, retry });
  }
  const scale = Math.min(SIDE / width, SIDE / height, 1);
  return /* @__PURE__ */ a3(
    "button",
    {
      ref: box,
      className: "qr-picture",
      type: "button",
      "aria-label": fileName(file),
      style: { width: `${width * scale}px`, aspectRatio: `${width} / ${height}`, maxHeight: `${SIDE}px` },
      onClick: () => {
        open2(/* @__PURE__ */ a3(FullPicture, { file }, file.id));
      },
      children: url !== void 0 && /* @__PURE__ */ a3("img", { src: url, alt: "", draggable: false, onError: renew })
    }
  );
}
function FullPicture({ file }) {
  const { fileName } = useUi();
  const box = _2(null);
  const { url, hasFailed, renew, retry } = useLink(file.id, box);
  return /* @__PURE__ */ a3(Dialog, { title: fileName(file), children: [
    /* @__PURE__ */ a3("div", { ref: box, className: "qr-full-picture", children: url !== void 0 && /* @__PURE__ */ a3("img", { src: url, alt: fileName(file), onError: renew }) }),
    hasFailed ? /* @__PURE__ */ a3(LoadFailed, { file, retry }) : /* @__PURE__ */ a3(Download, { file })
  ] });
}
function Player({ file, hidesDownload = false }) {
  const { chat: chat2, fileName } = useUi();
  const box = _2(null);
  const { url, hasFailed, renew, retry } = useLink(file.id, box);
  const resumeFrom = _2(void 0);
  d2(() => {
    const player = box.current?.querySelector("audio, video");
    if (player && url !== void 0) {
      player.defaultPlaybackRate = player.playbackRate;
      player.src = url;
    }
  }, [url]);
  if (hasFailed) {
    return /* @__PURE__ */ a3(LoadFailed, { file, retry });
  }
  const switchLink = (player) => {
    resumeFrom.current ??= { time: player.currentTime, isPlaying: !player.paused };
    renew();
  };
  const check = ({ currentTarget: player }) => {
    const before = player.getAttribute("src");
    chat2.files.link(file.id).then(
      (currentLink) => {
        const isStuck = player.readyState < player.HAVE_FUTURE_DATA && player.getAttribute("src") === before;
        if (isStuck && before !== null && currentLink !== before) {
          switchLink(player);
        }
      },
      () => void 0
    );
  };
  const properties = {
    controls: true,
    preload: "metadata",
    "aria-label": fileName(file),
    onWaiting: check,
    onStalled: check,
    onError: ({ currentTarget }) => {
      switchLink(currentTarget);
    },
    onLoadedMetadata: ({ currentTarget: player }) => {
      if (resumeFrom.current) {
        player.currentTime = resumeFrom.current.time;
        if (resumeFrom.current.isPlaying) {
          player.play().catch(() => void 0);
        }
        resumeFrom.current = void 0;
      }
    }
  };
  return /* @__PURE__ */ a3("div", { ref: box, className: "qr-player", children: [
    kindOf(file) === "audio" ? /* @__PURE__ */ a3("audio", { ...properties }) : /* @__PURE__ */ a3("video", { ...properties, playsInline: true }),
    !hidesDownload && /* @__PURE__ */ a3(Download, { file })
  ] });
}
function LoadFailed({ file, retry }) {
  const { t: t4 } = useUi();
  return /* @__PURE__ */ a3("div", { children: [
    /* @__PURE__ */ a3(Download, { file }),
    /* @__PURE__ */ a3("small", { children: [
      t4.notShown,
      " ",
      /* @__PURE__ */ a3("button", { className: "qr-link", type: "button", onClick: retry, children: t4.retry })
    ] })
  ] });
}
function Download({ file }) {
  const { chat: chat2, t: t4, fileName, sizeOf, runAction: runAction2 } = useUi();
  const name = fileName(file);
  const save = async () => {
    const href = await chat2.files.link(file.id, { fresh: true });
    Object.assign(document.createElement("a"), { href, download: name, target: "_blank", rel: "noreferrer" }).click();
  };
  return /* @__PURE__ */ a3(
    "button",
    {
      className: "qr-download",
      type: "button",
      "aria-label": t4.download(`${name} ${sizeOf(file.bytes)}`),
      title: name,
      onClick: () => void runAction2(save),
      children: [
        /* @__PURE__ */ a3(Icon, { name: "download" }),
        /* @__PURE__ */ a3("span", { className: "qr-file-name", children: name }),
        " ",
        /* @__PURE__ */ a3("small", { children: sizeOf(file.bytes) })
      ]
    }
  );
}

// ../sdk/react/src/files/thumbnail.tsx
var SIZE = { width: 128, height: 128 };
function Thumbnail({ id }) {
  const box = _2(null);
  const { url, renew } = useLink(id, box, SIZE);
  return /* @__PURE__ */ a3("span", { ref: box, className: "qr-thumbnail", children: url !== void 0 && /* @__PURE__ */ a3("img", { src: url, alt: "", onError: renew }) });
}

// ../sdk/react/src/files/attach.tsx
var hasFiles = (event) => event.dataTransfer?.types.includes("Files") === true;
function useAttachments(draftId) {
  const { uploads } = useUi().state;
  const attachments = uploads.of(draftId);
  useStore(attachments);
  d2(
    () => () => {
      uploads.leave(draftId);
    },
    [uploads, draftId]
  );
  return attachments;
}
function Attach({ attachments, field }) {
  const { t: t4 } = useUi();
  const chooser = _2(null);
  const [isDraggedOver, setIsDraggedOver] = s2(false);
  const add = (files) => {
    attachments.add(files ?? []);
    focusField(field.current);
  };
  d2(() => {
    const area = chooser.current?.closest(".qr-pane") ?? chooser.current?.form;
    const listening = new AbortController();
    const { signal } = listening;
    const drag = (event) => {
      if (hasFiles(event)) {
        event.preventDefault();
        setIsDraggedOver(event.type === "dragover" || area?.contains(event.relatedTarget) === true);
        if (event.type === "drop") {
          add(event.dataTransfer?.files);
        }
      }
    };
    const paste = (event) => {
      const { files, types = [] } = event.clipboardData ?? {};
      const isText = types.includes("text/plain") && types.includes("text/html");
      if (files && files.length > 0 && !isText) {
        event.preventDefault();
        add(files);
      }
    };
    for (const type of ["dragover", "dragleave", "drop"]) {
      area?.addEventListener(type, drag, { signal });
    }
    chooser.current?.form?.addEventListener("paste", paste, { signal });
    return () => {
      listening.abort();
    };
  }, [attachments]);
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3(
      "input",
      {
        ref: chooser,
        type: "file",
        multiple: true,
        hidden: true,
        onChange: ({ currentTarget }) => {
          add(currentTarget.files);
          currentTarget.value = "";
        }
      }
    ),
    /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.attach,
        title: t4.attach,
        onClick: () => chooser.current?.click(),
        children: /* @__PURE__ */ a3(Icon, { name: "attach" })
      }
    ),
    isDraggedOver && /* @__PURE__ */ a3("p", { className: "qr-drop-here", children: t4.dropHere })
  ] });
}
function Attached(properties) {
  const { t: t4 } = useUi();
  const { value, isSendPending } = properties.attachments;
  return value.length === 0 ? null : /* @__PURE__ */ a3("div", { className: "qr-attached", children: [
    /* @__PURE__ */ a3("ul", { "aria-label": t4.attached, children: value.map((attachment) => /* @__PURE__ */ a3(Item, { ...properties, attachment }, attachment.key)) }),
    /* @__PURE__ */ a3("small", { role: "status", children: isSendPending && /* @__PURE__ */ a3($, { children: [
      t4.sentAfterUpload,
      " ",
      /* @__PURE__ */ a3(
        "button",
        {
          className: "qr-link",
          type: "button",
          onClick: () => {
            properties.attachments.cancelSend();
            focusField(properties.field.current);
          },
          children: t4.cancel
        }
      )
    ] }) })
  ] });
}
function Item({ attachments, field, attachment }) {
  const { t: t4, fileName, sizeOf, uploadErrorText: uploadErrorText2 } = useUi();
  const { content, state, bytes: bytes2, file, error } = attachment;
  const name = fileName(content);
  return /* @__PURE__ */ a3("li", { children: [
    /* @__PURE__ */ a3("span", { className: "qr-preview", children: [
      /* @__PURE__ */ a3(Icon, { name: "attach" }),
      file && kindOf(file) === "picture" && /* @__PURE__ */ a3(Thumbnail, { id: file.id })
    ] }),
    /* @__PURE__ */ a3("div", { children: [
      /* @__PURE__ */ a3("p", { className: "qr-file-name", children: name }),
      state === "failed" ? /* @__PURE__ */ a3("small", { className: "qr-problem", role: "alert", children: [
        uploadErrorText2(error),
        " ",
        /* @__PURE__ */ a3(
          "button",
          {
            className: "qr-link",
            type: "button",
            onClick: () => {
              attachments.retry(attachment);
              focusField(field.current);
            },
            children: t4.retry
          }
        )
      ] }) : file ? /* @__PURE__ */ a3("small", { children: sizeOf(file.bytes) }) : /* @__PURE__ */ a3("progress", { "aria-label": t4.uploading(name), max: Math.max(content.size, 1), value: bytes2 })
    ] }),
    /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.detach(name),
        title: t4.detach(name),
        onClick: () => {
          attachments.remove(attachment);
          focusField(field.current);
        },
        children: /* @__PURE__ */ a3(Icon, { name: "close" })
      }
    ),
    file && kindOf(file) === "audio" && /* @__PURE__ */ a3(Player, { file, hidesDownload: true })
  ] });
}

// ../sdk/react/src/messages/parse-text.ts
var URL_PATTERN = /https?:\/\/(?:\([^\s()<>"]*\)|[^\s()<>"'，。；！？（）“”])*(?:\([^\s()<>"]*\)|[^\s()<>"'，。；！？（）“”.,;:!?\]])/gu;
function segmentsOf(text, mentions = []) {
  const names = mentions === "room" ? ["room"] : mentions;
  const segments = [];
  let end = 0;
  for (const match of text.matchAll(URL_PATTERN)) {
    segments.push(...withMentions(text.slice(end, match.index), names), { text: match[0], href: match[0] });
    end = match.index + match[0].length;
  }
  return [...segments, ...withMentions(text.slice(end), names)];
}
function withMentions(text, names) {
  const segments = [];
  let end = 0;
  for (const { start, name } of findMentions(text, names)) {
    segments.push({ text: text.slice(end, start) }, { text: `@${name}`, isMention: true });
    end = start + 1 + name.length;
  }
  segments.push({ text: text.slice(end) });
  return segments.filter((segment) => segment.text !== "");
}
function mentionsIn(text, names) {
  return [...new Set(findMentions(text, names).map(({ name }) => name))];
}
function findMentions(text, names) {
  const longestFirst = [...names].sort((one, other) => other.length - one.length);
  return [...text.matchAll(/(?<![\w.])@/gu)].flatMap(({ index: start }) => {
    const rest = text.slice(start + 1);
    const name = longestFirst.find((one) => rest.startsWith(one) && !continuesWord(one, rest.slice(one.length)));
    return name === void 0 ? [] : [{ start, name }];
  });
}
function continuesWord(name, rest) {
  return /[\p{Script=Latin}\p{N}_]$/u.test(name) && /^-?[\p{Script=Latin}\p{N}_]/u.test(rest);
}
function partialMentionAt(text, caret) {
  const match = /(?<![\w.])[@＠]([^\s@＠]{0,40})$/u.exec(text.slice(0, caret));
  return match ? { start: match.index, typed: match[1] ?? "" } : void 0;
}
function isOnlyEmoji(text) {
  return text.length <= 24 && /^(?:\p{Extended_Pictographic}|\p{Emoji_Modifier}|\uFE0F|\u200D|\s)+$/u.test(text);
}
function mentionsUser({ mentions }, user = "") {
  return mentions === "room" || (mentions?.includes(user) ?? false);
}

// ../sdk/react/src/messages/announcer.tsx
var ANNOUNCEMENTS_MAX = 10;
function Announcer({ open: open2, withMentions: withMentions2 = false }) {
  const ui2 = useUi();
  const [announcements, setAnnouncements] = s2([]);
  y2(() => {
    const { chat: chat2, nameOf: nameOf2, titleOf: titleOf2, summaryOf: summaryOf2 } = ui2;
    const announce = (message) => {
      const { room: name, seq, sender, sender_id } = message;
      const text = summaryOf2(message);
      const room = chat2.room(name);
      const isWanted = name === open2 || withMentions2 && mentionsUser(message, chat2.me?.user);
      if (text === "" || sender_id === chat2.me?.id || !room || !isWanted) {
        return;
      }
      const who = nameOf2(sender_id, sender);
      const line = name === open2 ? `${who}: ${text}` : `${who} (${titleOf2(room)}): ${text}`;
      setAnnouncements((before) => [...before, { key: `${name}/${seq}`, text: line }].slice(-ANNOUNCEMENTS_MAX));
    };
    const stopMessages = chat2.on("message", (message) => {
      if (!message.streaming) {
        announce(message);
      }
    });
    const stopEdits = chat2.on("edit", ({ room: name, seq, streaming }) => {
      const room = streaming === false ? chat2.room(name) : void 0;
      const stored = room?.messages.filter((message) => message.state === "sent") ?? [];
      const ended = [...stored, room?.summary.last_message].find((message) => message?.seq === seq);
      if (ended) {
        announce(ended);
      }
    });
    return () => {
      stopMessages();
      stopEdits();
    };
  }, [ui2, open2, withMentions2]);
  return /* @__PURE__ */ a3("div", { className: "qr-visually-hidden", role: "log", "aria-live": "polite", children: announcements.map(({ key, text }) => /* @__PURE__ */ a3("p", { children: text }, key)) });
}

// ../sdk/react/src/messages/thread-badges.tsx
function ThreadBadges({ unread, mentions, following }) {
  const { t: t4 } = useUi();
  return /* @__PURE__ */ a3("span", { className: "qr-badges", children: [
    mentions > 0 && /* @__PURE__ */ a3("span", { className: "qr-badge is-mention", role: "img", "aria-label": t4.mentions(mentions), children: "@" }),
    following && unread > 0 && /* @__PURE__ */ a3("span", { className: "qr-badge", role: "img", "aria-label": t4.unreadReplies(unread), children: unread > 99 ? "99+" : unread })
  ] });
}

// ../sdk/react/src/rooms/side-panel.tsx
function SidePanel({ room, title, action, onClose, children }) {
  const { t: t4 } = useUi();
  const navigation2 = T2(NavigationContext);
  const panel = _2(null);
  d2(() => {
    if (!panel.current?.contains(document.activeElement)) {
      panel.current?.querySelector("header .qr-plain")?.focus();
    }
    const parent = panel.current?.parentElement;
    return () => {
      focusField(parent?.querySelector(".qr-conversation > .qr-composer textarea"));
    };
  }, []);
  return /* @__PURE__ */ a3("aside", { ref: panel, className: "quorate qr-pane qr-side-panel", "aria-label": title, children: [
    /* @__PURE__ */ a3("header", { className: "qr-header", children: [
      /* @__PURE__ */ a3("h2", { children: title }),
      action,
      /* @__PURE__ */ a3(NavigationContext.Provider, { value: onClose ? { go: onClose } : navigation2, children: /* @__PURE__ */ a3(Link, { className: "qr-plain", to: { room: room.name }, "aria-label": t4.close, title: t4.close, children: /* @__PURE__ */ a3(Icon, { name: "close" }) }) })
    ] }),
    children
  ] });
}

// ../sdk/react/src/ui/avatar.tsx
var GOLDEN_ANGLE = 137.5;
function initials(name) {
  const words = name.split(/[\s_.-]+/u).filter((word) => word !== "");
  return words.slice(0, 2).map((word) => /^./su.exec(word)?.[0] ?? "").join("").toUpperCase();
}
function Avatar({ id, name, isRoom = false, avatar }) {
  return /* @__PURE__ */ a3(
    "span",
    {
      className: isRoom ? "qr-avatar is-room" : "qr-avatar",
      style: { background: `oklch(0.52 0.11 ${id * GOLDEN_ANGLE % 360})` },
      "aria-hidden": true,
      children: [
        initials(name),
        avatar !== void 0 && !avatar.includes("://") && /* @__PURE__ */ a3(Thumbnail, { id: avatar }, avatar)
      ]
    }
  );
}
function UserAvatar({
  user,
  fallback = "?"
}) {
  const { chat: chat2, components } = useUi();
  const View = components.Avatar ?? Avatar;
  const person = user === void 0 ? void 0 : chat2.person(user);
  return /* @__PURE__ */ a3(View, { id: person?.id ?? 0, name: person?.display_name ?? fallback, avatar: person?.avatar });
}
function RoomAvatar({ room }) {
  const { components, titleOf: titleOf2 } = useUi();
  const View = components.Avatar ?? Avatar;
  return /* @__PURE__ */ a3("span", { className: "qr-with-presence", children: room.peer === void 0 ? /* @__PURE__ */ a3(View, { id: room.summary.id, name: titleOf2(room), isRoom: true }) : /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3(UserAvatar, { user: room.peer, fallback: room.peer }),
    /* @__PURE__ */ a3(Presence, { user: room.peer })
  ] }) });
}
function Presence({ user }) {
  const { chat: chat2, t: t4 } = useUi();
  const state = chat2.presence(user)?.state ?? "offline";
  return /* @__PURE__ */ a3("span", { className: `qr-presence is-${state}`, role: "img", "aria-label": t4[state], title: t4[state] });
}
function UserName({ user }) {
  const name = useUi().nameOf(user, user);
  return /* @__PURE__ */ a3("span", { className: "qr-name", children: [
    name,
    name !== user && /* @__PURE__ */ a3("small", { children: [
      " @",
      user
    ] })
  ] });
}

// ../sdk/react/src/files/voice.tsx
var RECORDING_MAX_S = 900;
var BITS_PER_S = 32e3;
function Voice({ draftId }) {
  const { chat: chat2, t: t4, state, showNotice: showNotice2 } = useUi();
  const button = _2(null);
  const [isRecording, setIsRecording] = s2(false);
  const [startedAt, setStartedAt] = s2(void 0);
  const [seconds2, setSeconds] = s2(0);
  const shouldKeep = _2(true);
  d2(() => {
    if (!isRecording) {
      return;
    }
    const stop = new AbortController();
    const user = chat2.me?.id;
    shouldKeep.current = true;
    const attachments = state.uploads.of(draftId);
    attachments.cancelSend();
    attachments.stopRecording = () => {
      setIsRecording(false);
    };
    void record(t4.voice, stop.signal, setStartedAt).then(
      (file) => {
        if (file && shouldKeep.current && chat2.me?.id === user) {
          state.uploads.of(draftId).add([file]);
        }
      },
      () => {
        showNotice2(t4.noMicrophone);
      }
    ).then(() => {
      if (!stop.signal.aborted) {
        setIsRecording(false);
      }
    });
    return () => {
      stop.abort();
      attachments.stopRecording = void 0;
      setStartedAt(void 0);
    };
  }, [isRecording]);
  y2(() => {
    setSeconds(0);
    if (startedAt === void 0) {
      return;
    }
    const timer = setInterval(() => {
      const passed = Math.round((performance.now() - startedAt) / 1e3);
      setSeconds(passed);
      if (passed >= RECORDING_MAX_S) {
        setIsRecording(false);
      }
    }, 1e3);
    return () => {
      clearInterval(timer);
    };
  }, [startedAt]);
  if (typeof MediaRecorder === "undefined" || !("mediaDevices" in navigator)) {
    return null;
  }
  const label = isRecording ? t4.stopRecording : t4.record;
  return /* @__PURE__ */ a3($, { children: [
    startedAt !== void 0 && /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("span", { className: "qr-recording", role: "timer", "aria-label": t4.recording, children: [
        Math.floor(seconds2 / 60),
        ":",
        String(seconds2 % 60).padStart(2, "0")
      ] }),
      /* @__PURE__ */ a3(
        "button",
        {
          className: "qr-plain",
          type: "button",
          "aria-label": t4.discardRecording,
          title: t4.discardRecording,
          onClick: () => {
            shouldKeep.current = false;
            setIsRecording(false);
            button.current?.focus();
          },
          children: /* @__PURE__ */ a3(Icon, { name: "remove" })
        }
      )
    ] }),
    /* @__PURE__ */ a3(
      "button",
      {
        ref: button,
        className: "qr-plain",
        type: "button",
        "aria-label": label,
        title: label,
        disabled: !isRecording && state.uploads.of(draftId).isFull,
        onClick: () => {
          setIsRecording(!isRecording);
        },
        children: /* @__PURE__ */ a3(Icon, { name: isRecording ? "stop" : "microphone" })
      }
    )
  ] });
}
async function record(name, stop, startedAt) {
  const microphone = await navigator.mediaDevices.getUserMedia({ audio: true });
  try {
    if (stop.aborted) {
      return void 0;
    }
    const recorder = new MediaRecorder(microphone, { audioBitsPerSecond: BITS_PER_S });
    stop.addEventListener("abort", () => {
      recorder.stop();
    });
    const { data } = await new Promise((resolve) => {
      recorder.ondataavailable = resolve;
      recorder.start();
      startedAt(performance.now());
    });
    const extension = data.type.includes("mp4") ? "m4a" : data.type.includes("ogg") ? "ogg" : "weba";
    return data.size === 0 ? void 0 : new File([data], `${name}.${extension}`);
  } finally {
    for (const track of microphone.getTracks()) {
      track.stop();
    }
  }
}

// ../sdk/react/src/rooms/members.ts
var MEMBERS_MAX = 500;
function useMembers(of) {
  const { chat: chat2 } = useUi();
  const room = of?.name;
  const [members, setMembers] = s2([]);
  y2(() => {
    if (room === void 0) {
      return;
    }
    const loading = new AbortController();
    const { signal } = loading;
    chat2.quorate.get("/v1/rooms/{room}/members", { path: { room }, query: { limit: MEMBERS_MAX }, signal }).then((response) => {
      setMembers(response.members);
    }).catch(() => void 0);
    const stop = chat2.on("member", ({ room: where, user, role, was }) => {
      if (where === room) {
        setMembers((before) => {
          const others = before.filter((member) => member.user !== user && member.user !== was);
          return role === void 0 ? others : [...others, { user, role }];
        });
      }
    });
    return () => {
      loading.abort();
      stop();
      setMembers([]);
    };
  }, [chat2, room]);
  return members;
}

// ../sdk/react/src/ui/storage.ts
function storage(kind) {
  try {
    return window[kind];
  } catch {
    return void 0;
  }
}

// ../sdk/react/src/messages/unsent.ts
var repliedThreads = /* @__PURE__ */ new WeakMap();
function trackReply(room, thread) {
  repliedThreads.set(room, (repliedThreads.get(room) ?? /* @__PURE__ */ new Set()).add(thread));
}
function hasUnsent(room) {
  const threads = [...repliedThreads.get(room) ?? []].map((seq) => room.thread(seq));
  return [room, ...threads].some(({ messages }) => messages.some(({ state }) => state !== "sent"));
}
function useUnsent() {
  const { chat: chat2, state } = useUi();
  y2(() => {
    const warn = (event) => {
      if (chat2.rooms.some(hasUnsent) || state.uploads.hasAttachments) {
        event.preventDefault();
      }
    };
    addEventListener("beforeunload", warn);
    const stop = chat2.subscribe(() => {
      if (!chat2.me) {
        state.uploads.clear();
      }
    });
    return () => {
      removeEventListener("beforeunload", warn);
      stop();
    };
  }, [chat2, state]);
}

// ../sdk/react/src/messages/composer.tsx
var SUGGESTED_MAX = 6;
var EVERYBODY = "room";
function Composer(props) {
  const { t: t4 } = useUi();
  const { room, thread } = props;
  useStore(room);
  const draftId = thread === void 0 ? room.name : `${room.name}/${thread}`;
  return room.maySend ? /* @__PURE__ */ a3(Form, { ...props, draftId }, draftId) : /* @__PURE__ */ a3("p", { className: "quorate qr-hint", children: t4.readOnly });
}
function Form({ room, thread, autoFocus = false, members, draftId }) {
  const ui2 = useUi();
  const { chat: chat2, t: t4, state, titleOf: titleOf2, canModerate: canModerate2, runAction: runAction2 } = ui2;
  const loadedMembers = useMembers(members ? void 0 : room);
  const field = _2(null);
  const tabStore2 = storage("sessionStorage");
  const draft = `quorate.draft.${chat2.me?.id}/${draftId}`;
  const [text, setText] = s2(tabStore2?.getItem(draft) ?? "");
  const [caret, setCaret] = s2(0);
  const [chosen, setChosen] = s2(0);
  const [dismissedAt, setDismissedAt] = s2(-1);
  const attachments = useAttachments(draftId);
  const mayMentionAll = canModerate2(room);
  const roomLabel = room.peer === void 0 ? t4.messageTo(titleOf2(room)) : t4.messageToPerson(titleOf2(room));
  const label = thread === void 0 ? roomLabel : t4.replyHere;
  const source = () => thread === void 0 ? room : room.thread(thread);
  const names = [...(members ?? loadedMembers).map(({ user }) => user), ...mayMentionAll ? [EVERYBODY] : []];
  const mention = partialMentionAt(text, caret);
  const suggested = mention && mention.start !== dismissedAt ? suggest(mention.typed, names, ui2) : [];
  const id = j2();
  d2(() => {
    if (autoFocus) {
      focusField(field.current);
    }
  }, []);
  const change = (changed, at2) => {
    setText(changed);
    setCaret(at2);
    setChosen(0);
    tabStore2?.setItem(draft, changed);
    room.setTyping(changed !== "");
  };
  const submit = () => {
    const message = text.trim();
    const files = attachments.take();
    if (files && (message !== "" || files.length > 0)) {
      const mentioned = mentionsIn(message, names);
      const mentions = mentioned.includes(EVERYBODY) && mayMentionAll ? EVERYBODY : [...mentioned];
      if (thread !== void 0) {
        trackReply(room, thread);
      }
      void runAction2(() => source().send({ text: message, files, ...mentions.length > 0 ? { mentions } : {} }));
      change("", 0);
    }
  };
  attachments.send = submit;
  const editLast = () => {
    const own = source().messages.findLast(
      (message) => message.state === "sent" && message.sender_id === chat2.me?.id && message.redacted_at === void 0
    );
    state.edit(room, own?.seq);
  };
  const complete = (name) => {
    if (mention) {
      const before = `${text.slice(0, mention.start)}@${name} `;
      change(before + text.slice(caret).trimStart(), before.length);
      field.current?.focus();
    }
  };
  const handleKeyDown = (event) => {
    if (isComposing(event)) {
      return;
    }
    const name = suggested[chosen];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (name !== void 0 && step !== void 0) {
      event.preventDefault();
      setChosen((chosen + step + suggested.length) % suggested.length);
    } else if (name !== void 0 && (event.key === "Tab" || isSubmit(event))) {
      event.preventDefault();
      complete(name);
    } else if (name !== void 0 && event.key === "Escape") {
      event.preventDefault();
      setDismissedAt(mention?.start ?? -1);
    } else if (isSubmit(event)) {
      event.preventDefault();
      submit();
    } else if (event.key === "ArrowUp" && text === "" && !event.altKey) {
      event.preventDefault();
      editLast();
    }
  };
  const updateCaret = () => {
    setCaret(field.current?.selectionStart ?? 0);
  };
  d2(() => {
    const element = field.current;
    fitToText(element);
    if (element && document.activeElement === element && element.selectionStart !== caret) {
      element.setSelectionRange(caret, caret);
    }
  }, [text]);
  return /* @__PURE__ */ a3(
    "form",
    {
      className: "quorate qr-composer",
      onSubmit: (event) => {
        event.preventDefault();
        submit();
        field.current?.focus();
      },
      children: [
        suggested.length > 0 && /* @__PURE__ */ a3("ul", { className: "qr-suggested", role: "listbox", id: `${id}-names`, "aria-label": t4.peopleHere, children: suggested.map((name, index) => /* @__PURE__ */ a3(
          "li",
          {
            id: `${id}-${index}`,
            role: "option",
            "aria-selected": index === chosen,
            onMouseDown: (event) => {
              event.preventDefault();
              complete(name);
            },
            children: name === EVERYBODY ? /* @__PURE__ */ a3("span", { className: "qr-name", children: [
              "@",
              EVERYBODY,
              " ",
              /* @__PURE__ */ a3("small", { children: t4.everyoneHere })
            ] }) : /* @__PURE__ */ a3($, { children: [
              /* @__PURE__ */ a3(UserAvatar, { user: name, fallback: name }),
              " ",
              /* @__PURE__ */ a3(UserName, { user: name })
            ] })
          },
          name
        )) }),
        /* @__PURE__ */ a3(Attached, { attachments, field }),
        /* @__PURE__ */ a3(
          "textarea",
          {
            ref: field,
            id,
            rows: 1,
            readOnly: attachments.isSendPending,
            value: text,
            placeholder: label,
            "aria-label": label,
            "aria-autocomplete": "list",
            "aria-controls": suggested.length > 0 ? `${id}-names` : void 0,
            "aria-activedescendant": suggested.length > 0 ? `${id}-${chosen}` : void 0,
            onChange: ({ currentTarget }) => {
              change(currentTarget.value, currentTarget.selectionStart);
            },
            onKeyDown: handleKeyDown,
            onKeyUp: updateCaret,
            onClick: updateCaret,
            onBlur: () => {
              setDismissedAt(mention?.start ?? -1);
            }
          }
        ),
        /* @__PURE__ */ a3(Attach, { attachments, field }),
        /* @__PURE__ */ a3(Voice, { draftId }),
        /* @__PURE__ */ a3(
          "button",
          {
            className: "qr-main",
            type: "submit",
            "aria-label": t4.send,
            title: t4.send,
            disabled: text.trim() === "" && attachments.value.length === 0,
            children: /* @__PURE__ */ a3(Icon, { name: "send" })
          }
        )
      ]
    }
  );
}
function suggest(typed, names, { chat: chat2, nameOf: nameOf2 }) {
  const needle = typed.toLowerCase();
  const matches = names.flatMap((name) => {
    const mentioned = [name, nameOf2(name === EVERYBODY ? void 0 : name, name)];
    const at2 = Math.min(...mentioned.map((one) => one.toLowerCase().indexOf(needle)).filter((index) => index >= 0));
    return at2 === Infinity || name === chat2.me?.user ? [] : [{ name, at: at2 }];
  });
  return matches.sort((one, other) => one.at - other.at).slice(0, SUGGESTED_MAX).map(({ name }) => name);
}

// ../sdk/react/src/ui/list-navigation.ts
var ITEMS = "[data-item]";
function moveFocus(event, columns = 0) {
  const target = event.target;
  const hasModifier = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
  if (event.defaultPrevented || hasModifier || target.matches("input, textarea, select, audio, video")) {
    return;
  }
  const items = [...event.currentTarget.querySelectorAll(ITEMS)];
  const index = items.findIndex((item) => item.contains(target));
  const steps = {
    ArrowUp: -(columns || 1),
    ArrowDown: columns || 1,
    Home: -index,
    End: items.length - 1 - index,
    ...columns > 0 ? { ArrowLeft: -1, ArrowRight: 1 } : {}
  };
  const step = steps[event.key];
  if (step !== void 0 && index >= 0) {
    event.preventDefault();
    items[Math.min(Math.max(index + step, 0), items.length - 1)]?.focus();
  }
}
function updateTabStop({ target, currentTarget }) {
  for (const item of currentTarget.querySelectorAll(ITEMS)) {
    item.tabIndex = target instanceof Node && item.contains(target) ? 0 : -1;
  }
}

// ../sdk/react/src/messages/editor.tsx
function Editor({ text, save, close: close2 }) {
  const { t: t4 } = useUi();
  const field = _2(null);
  d2(() => {
    const before = document.activeElement?.closest("textarea") ?? field.current?.closest("[data-item]");
    fitToText(field.current);
    field.current?.focus();
    field.current?.setSelectionRange(text.length, text.length);
    return () => {
      if (field.current?.form?.contains(document.activeElement)) {
        before?.focus();
      }
    };
  }, []);
  const finish = async () => {
    const changed = field.current?.value.trim() ?? "";
    if (changed === "" || changed === text || await save(changed)) {
      close2();
    }
  };
  return /* @__PURE__ */ a3(
    "form",
    {
      className: "qr-editor",
      onSubmit: (event) => {
        event.preventDefault();
        void finish();
      },
      children: [
        /* @__PURE__ */ a3(
          "textarea",
          {
            ref: field,
            rows: 1,
            defaultValue: text,
            "aria-label": t4.editMessage,
            onInput: ({ currentTarget }) => {
              fitToText(currentTarget);
            },
            onKeyDown: (event) => {
              if (event.key === "Escape" && !isComposing(event)) {
                event.preventDefault();
                close2();
              } else if (isSubmit(event)) {
                event.preventDefault();
                void finish();
              }
            }
          }
        ),
        /* @__PURE__ */ a3("div", { className: "qr-choices", children: [
          /* @__PURE__ */ a3("button", { type: "button", onClick: close2, children: t4.cancel }),
          /* @__PURE__ */ a3("button", { className: "qr-main", type: "submit", children: t4.save })
        ] })
      ]
    }
  );
}

// ../sdk/react/src/files/remove.tsx
function RemoveFile({ files }) {
  const { chat: chat2, t: t4, fileName, close: close2, runAction: runAction2 } = useUi();
  return /* @__PURE__ */ a3(Dialog, { title: t4.removeFileQuestion, children: files.map((file) => /* @__PURE__ */ a3(
    "button",
    {
      className: "qr-danger qr-file-name",
      type: "button",
      onClick: () => {
        close2();
        void runAction2(() => chat2.files.delete(file.id));
      },
      children: t4.removeNamedFile(fileName(file))
    },
    file.id
  )) });
}

// ../sdk/react/src/messages/reactions.tsx
var QUICK = ["👍", "❤️", "😂"];
var COLUMNS = 8;
var EMOJI = `
  👍 👎 👏 🙌 🙏 💪 👌 👀
  😀 😂 🤣 😊 😍 😘 😎 🤔
  😮 😢 😭 😡 😴 🤯 🥳 🤗
  🎉 🎂 🎁 🔥 💯 ✅ ❌ ❓
  ❤️ 💔 💡 🚀 🐛 🍵 🍻 🌟
`.trim().split(/\s+/u);
function toggleReaction(room, message, key) {
  const isMine = message.reactions.some((reaction) => reaction.key === key && reaction.mine);
  return isMine ? room.unreact(message.seq, key) : room.react(message.seq, key);
}
function Reactions({ room, message }) {
  const { t: t4, runAction: runAction2 } = useUi();
  return /* @__PURE__ */ a3("div", { className: "qr-reactions", children: message.reactions.map(({ key, count, mine }) => /* @__PURE__ */ a3(
    "button",
    {
      type: "button",
      "aria-pressed": mine,
      "aria-label": t4.reaction(key, count),
      onClick: () => void runAction2(() => toggleReaction(room, message, key)),
      children: [
        /* @__PURE__ */ a3("span", { className: "qr-emoji", children: key }),
        " ",
        count
      ]
    },
    key
  )) });
}
function EmojiPicker({ choose, close: close2 }) {
  const { t: t4 } = useUi();
  const grid = _2(null);
  const [isAbove, setIsAbove] = s2(false);
  d2(() => {
    const before = document.activeElement;
    const { top = 0 } = grid.current?.parentElement?.getBoundingClientRect() ?? {};
    const list = grid.current?.closest(".qr-scroll-area")?.getBoundingClientRect();
    setIsAbove(list !== void 0 && top > list.top + list.height / 2);
    grid.current?.querySelector("button")?.focus();
    return () => {
      if (before instanceof HTMLElement && grid.current?.contains(document.activeElement)) {
        before.focus();
      }
    };
  }, []);
  const handleKeyDown = (event) => {
    moveFocus(event, COLUMNS);
    if (event.key === "Escape") {
      event.preventDefault();
      close2();
    }
  };
  return /* @__PURE__ */ a3(
    "div",
    {
      ref: grid,
      className: isAbove ? "qr-picker is-above" : "qr-picker",
      role: "group",
      "aria-label": t4.react,
      onKeyDown: handleKeyDown,
      onFocus: updateTabStop,
      children: EMOJI.map((key, index) => /* @__PURE__ */ a3(
        "button",
        {
          type: "button",
          "data-item": true,
          tabIndex: index === 0 ? 0 : -1,
          onClick: () => {
            close2();
            choose(key);
          },
          children: key
        },
        key
      ))
    }
  );
}

// ../sdk/react/src/messages/message-actions.tsx
function MessageActions({ room, message }) {
  const { chat: chat2, t: t4, state, open: open2, canModerate: canModerate2, runAction: runAction2 } = useUi();
  const isMine = message.sender_id === chat2.me?.id;
  const mayRemove = isMine || canModerate2(room) && room.summary.kind !== "direct";
  const [isPicking, setIsPicking] = s2(false);
  const files = message.files?.filter(({ removed }) => !removed) ?? [];
  const react = (key) => {
    void runAction2(() => toggleReaction(room, message, key));
  };
  return /* @__PURE__ */ a3("div", { className: "qr-actions", role: "group", "aria-label": t4.actions, children: [
    QUICK.map((key) => /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain qr-emoji",
        type: "button",
        onClick: () => {
          react(key);
        },
        children: key
      },
      key
    )),
    /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.react,
        title: t4.react,
        "aria-expanded": isPicking,
        onClick: () => {
          setIsPicking(!isPicking);
        },
        children: /* @__PURE__ */ a3(Icon, { name: "smile" })
      }
    ),
    message.thread === void 0 && /* @__PURE__ */ a3(Link, { className: "qr-plain", to: { room: room.name, side: message.seq }, "aria-label": t4.reply, title: t4.reply, children: /* @__PURE__ */ a3(Icon, { name: "thread" }) }),
    isMine && room.maySend && !message.streaming && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.edit,
        title: t4.edit,
        onClick: () => {
          state.edit(room, message.seq);
        },
        children: /* @__PURE__ */ a3(Icon, { name: "edit" })
      }
    ),
    isMine && files.length > 0 && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.removeFile,
        title: t4.removeFile,
        onClick: () => {
          open2(/* @__PURE__ */ a3(RemoveFile, { files }));
        },
        children: /* @__PURE__ */ a3(Icon, { name: "removeFile" })
      }
    ),
    mayRemove && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-plain",
        type: "button",
        "aria-label": t4.remove,
        title: t4.remove,
        onClick: () => {
          const onConfirm = () => void runAction2(() => room.redact(message.seq));
          open2(/* @__PURE__ */ a3(Confirm, { question: t4.removeQuestion, confirmLabel: t4.remove, onConfirm }));
        },
        children: /* @__PURE__ */ a3(Icon, { name: "remove" })
      }
    ),
    isPicking && /* @__PURE__ */ a3(
      EmojiPicker,
      {
        choose: react,
        close: () => {
          setIsPicking(false);
        }
      }
    )
  ] });
}

// node_modules/marked/lib/marked.esm.js
function fe() {
  return { async: false, breaks: false, extensions: null, gfm: true, hooks: null, pedantic: false, renderer: null, silent: false, tokenizer: null, walkTokens: null };
}
var j3 = fe();
function Ue(a7) {
  j3 = a7;
}
var ge = { exec: () => null };
function le(a7) {
  let e3 = [];
  return (n2) => {
    let t4 = Math.max(0, Math.min(3, n2 - 1)), s3 = e3[t4];
    return s3 || (s3 = a7(t4), e3[t4] = s3), s3;
  };
}
var Ot = /(^|[^\[])\^/g;
function g3(a7, e3 = "") {
  let n2 = typeof a7 == "string" ? a7 : a7.source, t4 = { replace: (s3, r3) => {
    let i3 = typeof r3 == "string" ? r3 : r3.source;
    return i3 = i3.replace(Ot, "$1"), n2 = n2.replace(s3, i3), t4;
  }, getRegex: () => new RegExp(n2, e3) };
  return t4;
}
var Ke = ((a7 = "") => {
  try {
    return !!new RegExp("(?<=1)(?<!1)" + a7);
  } catch {
    return false;
  }
})();
var Tt = /(?!-[ \t])(?:\|[ \t]*)?:?-+:?[ \t]*(?:\|[ \t]*:?-+:?[ \t]*)*(?:\|[ \t]*)?/;
var wt = g3(/^ *([^\n ].*)\n {0,3}(delimiter)/).replace("delimiter", Tt).getRegex();
var Qe = /\[[\t\fxX\p{Z}]\]/u;
var Pt = { codeRemoveIndent: /^(?: {0,3}\t| {1,4})/gm, listInterruptsParagraph: /^ {0,3}(?:[*+-]|0{0,8}1[.)])[ \t]+[^ \t\n]/, indentCodeCompensation: /^( {1,3})(?:`{3}|~{3})/, beginningSpace: /^[ \t]{1,3}/, endingHash: /#$/, startingSpaceChar: /^ /, endingSpaceChar: / $/, endingSpaceTabChar: /[ \t]$/, nonSpaceChar: /[^ ]/, newLineCharGlobal: /\n/g, tabCharGlobal: /\t/g, leadingSpaceTab: /^[ \t]+/, leadingSpaceTabGlobal: /^[ \t]+/gm, multipleSpaceGlobal: /\s+/g, multipleSpaceTabGlobal: /[ \t\r\n]+/g, blankLine: /^[ \t]*$/, doubleBlankLine: /\n[ \t]*\n[ \t]*$/, textIndentedContinuation: /^(?:\n(?: {4}| {0,3}\t)[ \t]*[^ \t\n][^\n]*)+/, blockquoteStart: /^ {0,3}>/, blockquoteSetextReplace: /\n {0,3}((?:=+|-+)[ \t]*)(?=\n|$)/g, blockquoteSetextReplace2: /^ {0,3}>[ \t]?/gm, blockquoteMarkerWhitespace: /^( {0,3}>)(\t[ \t]*)/gm, blockquoteFenceOpen: /^ {0,3}(`{3,}(?=[^`]*$)|~{3,})/, blockquoteFenceClose: /^ {0,3}(`{3,}|~{3,})[ \t]*$/, blockquoteListItemStart: /^ {0,3}(?:[*+-]|\d{1,9}[.)])(?:[ \t]|$)/, nestedBlockMarker: /^ {0,3}(?:(?:[*+-]|\d{1,9}[.)])(?: |$)|> ?)/, listSetextUnderline: /^ {0,3}(?:=+|-+)[ \t]*$/, setextContinuationIndent: /\n[ \t]+/g, listReplaceNesting: /^ {1,4}(?=( {4})*[^ ])/g, listIsTask: g3(/^marker[ \t]+\S/, "u").replace("marker", Qe).getRegex(), listReplaceTask: g3(/^marker[ \t]+/, "u").replace("marker", Qe).getRegex(), listTaskCheckbox: Qe, anyLine: /\n.*\n/, hrefBrackets: /^<(.*)>$/, tableHeader: g3(/^header(?:\n|$)/).replace("header", wt).getRegex(), tableDelimiter: /[:|]/, tableDelimiterRow: g3(/^(?=[- \t]*[:|])[ \t]*delimiter$/).replace("delimiter", Tt).getRegex(), tableContent: /[^ \t\r\n]/, tableRowBlankLine: /\n[ \t]*$/, tableAlignChars: /^\||\|[ \t]*$/g, tableAlignRight: /^[ \t]*-+:[ \t]*$/, tableAlignCenter: /^[ \t]*:-+:[ \t]*$/, tableAlignLeft: /^[ \t]*:-+[ \t]*$/, startATag: /^<a /i, endATag: /^<\/a>/i, startPreScriptTag: /^<(pre|code|kbd|script)(\s|>)/i, endPreScriptTag: /^<\/(pre|code|kbd|script)(\s|>)/i, startAngleBracket: /^</, endAngleBracket: />$/, pedanticHrefTitle: /^([^'"]*[^\s])\s+(['"])(.*)\2/, unicodeAlphaNumeric: /[\p{L}\p{N}\p{M}\p{Cf}]/u, numericCharacterReference: /&#(?:(\d{1,7})|[Xx]([A-Fa-f0-9]{1,6}));/, numericCharacterReferenceOrAmpersand: /&#(?:(\d{1,7})|[Xx]([A-Fa-f0-9]{1,6}));|&(?!(#\d{1,7}|#[Xx][a-fA-F0-9]{1,6}|\w+);)/g, escapeTest: /[&<>"']/, escapeReplace: /[&<>"']/g, escapeTestNoEncode: /[<>"']|&(?!(#\d{1,7}|#[Xx][a-fA-F0-9]{1,6}|\w+);)/, escapeReplaceNoEncode: /[<>"']|&(?!(#\d{1,7}|#[Xx][a-fA-F0-9]{1,6}|\w+);)/g, caret: Ot, percentDecode: /%25/g, findPipe: /\|/g, splitPipe: / \|/, slashPipe: /\\\|/g, carriageReturn: /\r\n|\r/g, spaceLine: /^ +$/gm, notSpaceStart: /^\S*/, endingNewline: /\n$/, listItemRegex: (a7) => new RegExp(`^( {0,3}${a7})((?:[	 ][^\\n]*)?(?:\\n|$))`), nextBulletRegex: le((a7) => new RegExp(`^ {0,${a7}}(?:[*+-]|\\d{1,9}[.)])((?:[ 	][^\\n]*)?(?:\\n|$))`)), hrRegex: le((a7) => new RegExp(`^ {0,${a7}}((?:-[ 	]*){3,}|(?:_[ 	]*){3,}|(?:\\*[ 	]*){3,})(?:\\n+|$)`)), fencesBeginRegex: le((a7) => new RegExp(`^ {0,${a7}}(?:\`{3,}(?=[^\`\\n]*(?:\\n|$))|~~~)`)), headingBeginRegex: le((a7) => new RegExp(`^ {0,${a7}}#{1,6}(?:[ \\t\\n]|$)`)), pedanticHeadingBeginRegex: le((a7) => new RegExp(`^ {0,${a7}}#`)), htmlBeginRegex: le((a7) => new RegExp(`^ {0,${a7}}(?:</?(?:${Ve})(?:[ \\t]+|\\n|$|/?>)|<(?:(?:script|pre|style|textarea)(?:[\\s>]|$)|!--)|<\\?|<![A-Za-z]|<!\\[CDATA\\[)`, "i")), blockquoteBeginRegex: le((a7) => new RegExp(`^ {0,${a7}}>`)), nestedContainerMarkers: /^(?: {0,3}(?:(?:[*+-]|\d{1,9}[.)])[ \t]+|>[ \t]?))+/, listTextInterrupt: /^(?:[><]|#{1,6}(?:[ \t]|$)|```|~~~|(?:[*+-]|\d{1,9}[.)])(?:[ \t]|$)|(?:=+|-+)[ \t]*$|(?:[-*_][ \t]*){3,}$)|\|/ };
var on = /^(?:[ \t]*(?:\n|$))+/;
var an = /^((?: {4}| {0,3}\t)[^\n]+(?:\n(?:[ \t]*(?:\n|$))*)?)+/;
var ln = /^ {0,3}(`{3,}(?=[^`\n]*(?:\n|$))|~{3,})([^\n]*)(?:\n|$)(?:|([\s\S]*?)(?:\n|$))(?: {0,3}(?:(?=`)\1`*|(?=~)\1~*)[ \t]*(?=\n|$)|$)/;
var Le = /^ {0,3}((?:-[\t ]*){3,}|(?:_[ \t]*){3,}|(?:\*[ \t]*){3,})(?:\n+|$)/;
var un = /^ {0,3}(#{1,6})(?=[ \t\n]|$)(.*)(?:\n+|$)/;
var ue = / {0,3}#{1,6}(?:[ \t\n]|$)/;
var yt = / {0,3}(?:[*+-]|\d{1,9}[.)])/;
var Ve = "address|article|aside|base|basefont|blockquote|body|caption|center|col|colgroup|dd|details|dialog|dir|div|dl|dt|fieldset|figcaption|figure|footer|form|frame|frameset|h[1-6]|head|header|hr|html|iframe|legend|li|link|main|menu|menuitem|meta|nav|noframes|ol|optgroup|option|p|param|search|section|summary|table|tbody|td|tfoot|th|thead|title|tr|track|ul";
var Je = g3(" {0,3}(?:</?(?:tag)(?:[ \\t]+|\\n|/?>)|<(?:(?:script|pre|style|textarea)(?:[\\s>]|$)|!--)|<\\?|<![A-Za-z]|<!\\[CDATA\\[)").replace("tag", Ve).getRegex();
var St = /^(?!bull |blockCode|fences|blockquote|heading|html)((?:.|\n(?![ \t]*\n|listInterrupt|fences|blockquote|heading|hr|html))+?)\n {0,3}(=+|-+)[ \t]*(?:\n+|$)/;
var Re = (a7, e3, n2 = Pt.listInterruptsParagraph) => g3(a7).replace("listInterrupt", n2).replace(/bull/g, yt).replace(/blockCode/g, /(?: {4}| {0,3}\t)/).replace(/fences/g, / {0,3}(?:`{3,}(?=[^`\n]*(?:\n|$))|~{3,})/).replace(/blockquote/g, / {0,3}>/).replace(/heading/g, e3).replace(/hr/g, / {0,3}(?:(?:-[\t ]*){3,}|(?:_[ \t]*){3,}|(?:\*[ \t]*){3,})(?:\n+|$)/).replace(/html/g, Je).getRegex();
var xt = Re(St, ue);
var cn = /^(?:bull |blockCode)/;
var pn = /^(?:[ \t]*(?:\n|$)|listInterrupt|fences|blockquote|heading|hr|html)/;
var hn = /\n(?:[ \t]*\n|listInterrupt|fences|blockquote|heading|hr|html)/;
var O3 = { ...Pt, lheadingStartBlocker: Re(cn, ue), lheadingLineInterrupt: Re(pn, ue), lheadingContInterrupt: Re(hn, ue) };
var Ct = /^([^\n]+(?:\n(?!hr|heading|lheading|blockquote|fences|list|html|table|[ \t]+\n)[^\n]+)*)/;
var dn = /^[^\n]+/;
var Ye = /(?!\s*\])(?:\\[\s\S]|[^\[\]\\\n]|\n(?![ \t]*\n))+/;
var fn = g3(/^ {0,3}\[(label)\]: *(?:\n[ \t]*)?([^<\s][^\s]*|<(?:\\.|[^\n<>\\])*>)(?:(?: +(?:\n[ \t]*)?| *\n[ \t]*)(title))? *(?:\n+|$)/).replace("label", Ye).replace("title", /(?:"(?:\\[^\n]|\\(?=\n)|[^"\\\n]|\n(?![ \t]*\n))*"|'(?:\\[^\n]|\\(?=\n)|[^'\\\n]|\n(?![ \t]*\n))*'|\((?:\\[^\n]|\\(?=\n)|[^()\\\n]|\n(?![ \t]*\n))*\))/).getRegex();
var gn = g3(/^(bull)([ \t][^\n]*?)?(?:\n|$)/).replace(/bull/g, yt).getRegex();
var et = /<!--(?:-?>|[\s\S]*?(?:-->|$))/;
var kn = g3("^ {0,3}(?:<(script|pre|style|textarea)(?:[\\s>]|$)[\\s\\S]*?(?:</(?:script|pre|style|textarea)>[^\\n]*\\n*|$)|comment[^\\n]*(\\n+|$)|<(?=\\?)[\\s\\S]*?(?:\\?>[^\\n]*\\n*|$)|<![A-Z][\\s\\S]*?(?:>[^\\n]*\\n*|$)|<!\\[CDATA\\[[\\s\\S]*?(?:\\]\\]>[^\\n]*\\n*|$)|</?(tag)(?:[ \\t]+|\\n|/?>|$)[\\s\\S]*?(?:(?:\\n[ 	]*)+\\n|$)|<(?!(?:script|pre|style|textarea)(?![a-z0-9-]))([a-z][a-z0-9-]*)(?:attribute)*?[ \\t]*/?>(?=[ \\t]*(?:\\n|$))[\\s\\S]*?(?:(?:\\n[ 	]*)+\\n|$)|</[a-z][a-z0-9-]*[ \\t]*>(?=[ \\t]*(?:\\n|$))[\\s\\S]*?(?:(?:\\n[ 	]*)+\\n|$))", "i").replace("comment", et).replace("tag", Ve).replace("attribute", /[ \t]+[a-zA-Z:_][\w.:-]*(?:[ \t]*=[ \t]*"[^"\n]*"|[ \t]*=[ \t]*'[^'\n]*'|[ \t]*=[ \t]*[^\s"'=<>`]+)?/).getRegex();
var Ee = (a7, e3 = ue, n2 = false) => g3(Ct).replace("hr", Le).replace("heading", e3).replace("|lheading", "").replace(n2 ? "table" : "|table", n2 ? O3.tableHeader : "").replace("blockquote", " {0,3}>").replace("fences", " {0,3}(?:`{3,}(?=[^`\\n]*(?:\\n|$))|~~~)[^\\n]*(?:\\n|$)").replace("list", a7).replace("html", Je).getRegex();
var It = Ee(O3.listInterruptsParagraph);
var _t = Ee(O3.listInterruptsParagraph, ue, true);
function Lt(a7) {
  return a7 === _t ? It : a7;
}
var tt = / {0,3}(?:[*+-]|\d{1,9}[.)])(?:[ \t]|\n|$)/;
var mn = Ee(tt);
var bt = / {0,3}> ?(?:(?!blank)(paragraph)|[^\n]*)(?:\n|$)/;
var Et = (a7) => g3(/^(first)(?:next)*/).replace("first", g3(bt).replace("blank", /[ \t]*(?:\n|$)| {4}/).getRegex()).replace("next", g3(bt).replace("blank", /[ \t]*(?:\n|$)/).getRegex()).replace(/paragraph/g, a7).getRegex();
var xn = Et(mn);
var nt = { blockquote: xn, code: an, def: fn, fences: ln, heading: un, hr: Le, html: kn, lheading: xt, lheadingAfterDef: g3(xt).replace("(?: {4}| {0,3}\\t)|", "").getRegex(), list: gn, newline: on, paragraph: It, table: ge, text: dn };
var bn = g3(/^header(?:\n((?:(?! *\n|hr|heading|blockquote|code|fences|list|html).*(?:\n|$))*)\n*|$)/).replace("header", wt).replace("hr", Le).replace("heading", ue).replace("blockquote", " {0,3}>").replace("code", "(?: {4}| {0,3}	)[^\\n]").replace("fences", " {0,3}(?:`{3,}(?=[^`\\n]*(?:\\n|$))|~~~)[^\\n]*(?:\\n|$)").replace("list", tt).replace("html", Je).getRegex();
var Rn = { ...nt, table: bn, paragraph: _t };
var At = / {0,3}#{1,6}(?:\s|$)/;
var On = Re(St, At, /bull /);
var Tn = { ...nt, blockquote: Et(Ee(tt, At)), html: g3(`^ *(?:comment(?: *\\n|\\s*$)|<(tag)[\\s\\S]+?</\\1>(?: *\\n{2,}|\\s*$)|<tag(?:"[^"]*"|'[^']*'|\\s[^'"/>\\s]*)*?/?>(?: *\\n{2,}|\\s*$))`).replace("comment", et).replace(/tag/g, "(?!(?:a|em|strong|small|s|cite|q|dfn|abbr|data|time|code|var|samp|kbd|sub|sup|i|b|u|mark|ruby|rt|rp|bdi|bdo|span|br|wbr|ins|del|img)\\b)\\w+(?!:|[^\\w\\s@]*@)\\b").getRegex(), def: /^ *\[([^\]]+)\]: *<?([^\s>]+)>?(?: +(["(][^\n]+[")]))? *(?:\n+|$)/, heading: /^(#{1,6})(.*)(?:\n+|$)/, fences: ge, lheading: /^(.+?)\n {0,3}(=+|-+) *(?:\n+|$)/, paragraph: g3(Ct).replace("hr", Le).replace("heading", ` *#{1,6} *[^
]`).replace("|table", "").replace("blockquote", " {0,3}>").replace("|fences", "").replace("|list", "").replace("|html", "").replace("lheading", On).getRegex() };
var wn = /^\\([!"#$%&'()*+,\-./:;<=>?@\[\]\\^_`{|}~])/;
var Pn = /^(`+)([^`]|[^`][\s\S]*?[^`])\1(?!`)/;
var $t = /^( {2,}|\\)\n(?!\s*$)[ \t]*/;
var yn = /^(`+|[^`])(?:(?= {2,}\n)|[\s\S]*?(?:(?=[\\<!\[`*_]|\b_|$)|[^ ](?= {2,}\n)))/;
var V2 = /[\p{P}\p{S}]/u;
var ke = /[\s\p{P}\p{S}]/u;
var me = /[^\s\p{P}\p{S}]/u;
var Sn = g3(/^((?![*_])punctSpace)/, "u").replace(/punctSpace/g, ke).getRegex();
var Cn = /[\p{Pi}\p{Ps}"']/u;
var zt = /(?!~)[\p{P}\p{S}]/u;
var In = /(?!~)[\s\p{P}\p{S}]/u;
var _n = /(?:[^\s\p{P}\p{S}]|~)/u;
var Ln = g3(/link|precode-code|html/, "g").replace("link", /\[(?:[^\[\]`]|(?<a>`+)[^`]+\k<a>(?!`))*?\]\((?:\\[\s\S]|[^\\\(\)]|\((?:\\[\s\S]|[^\\\(\)])*\))*\)/).replace("precode-", Ke ? "(?<!`)()" : "(^^|[^`])").replace("code", /(?<b>`+)[^`]+\k<b>(?!`)/).replace("html", /<(?! )(?:[^<>]*?>|(?=[^<>]*<))/).getRegex();
var Mt = /^(?:\*+(?:((?!\*)punct)|([^\s*]))?)|^_+(?:((?!_)punct)|([^\s_]))?/;
var En = g3(Mt, "u").replace(/punct/g, V2).getRegex();
var An = g3(Mt, "u").replace(/punct/g, zt).getRegex();
var $n = /^(?:\*+(?:((?!\*)(?!openQuote)punct)|([^\s*]))?)|^_+(?:((?!_)(?!openQuote)punct)|([^\s_]))?/;
var zn = g3($n, "u").replace(/openQuote/g, Cn).replace(/punct/g, V2).getRegex();
var Bt = "^[^_*]*?__[^_*]*?\\*[^_*]*?(?=__)|[^*]+(?=[^*])|(?!\\*)punct(\\*+)(?=[\\s]|$)|notPunctSpace(\\*+)(?!\\*)(?=punctSpace|$)|(?!\\*)punctSpace(\\*+)(?=notPunctSpace)|[\\s](\\*+)(?!\\*)(?=punct)|(?!\\*)punct(\\*+)(?!\\*)(?=punct)|notPunctSpace(\\*+)(?=notPunctSpace)";
var Mn = g3(Bt, "gu").replace(/notPunctSpace/g, me).replace(/punctSpace/g, ke).replace(/punct/g, V2).getRegex();
var Bn = g3(Bt, "gu").replace(/\(\?=\[\\s\]\|\$\)/g, "(?=~*(?:[\\s]|$))").replace(/\(\?=punctSpace\|\$\)/g, "(?=~*(?:punctSpace|$))").replace(/\(\?=notPunctSpace\)/g, `(?=~*${me.source})`).replace(/\(\?=punct\)/g, "(?=~*punct)").replace(/notPunctSpace/g, _n).replace(/punctSpace/g, In).replace(/punct/g, zt).getRegex();
var Dn = "^[^_*]*?__[^_*]*?\\*[^_*]*?(?=__)|[^*]+(?=[^*])|(?!\\*)punct(\\*+)(?=[\\s]|$)|notPunctSpace(\\*+)(?!\\*)(?=punctSpace|$)|(?!\\*)[\\s](\\*+)(?=notPunctSpace)|[\\s](\\*+)(?!\\*)(?=punct)|(?!\\*)punct(\\*+)(?!\\*)(?=punct)|(?:(?!\\*)punct|notPunctSpace)(\\*+)(?!\\*)(?=notPunctSpace)";
var qn = g3(Dn, "gu").replace(/notPunctSpace/g, me).replace(/punctSpace/g, ke).replace(/punct/g, V2).getRegex();
var Hn = g3("^[^_*]*?\\*\\*[^_*]*?_[^_*]*?(?=\\*\\*)|[^_]+(?=[^_])|(?!_)punct(_+)(?=[\\s]|$)|notPunctSpace(_+)(?!_)(?=punctSpace|$)|(?!_)punctSpace(_+)(?=notPunctSpace)|[\\s](_+)(?!_)(?=punct)|(?!_)punct(_+)(?!_)(?=punct)", "gu").replace(/notPunctSpace/g, me).replace(/punctSpace/g, ke).replace(/punct/g, V2).getRegex();
var jn = "^[^_*]*?\\*\\*[^_*]*?_[^_*]*?(?=\\*\\*)|[^_]+(?=[^_])|(?!_)punct(_+)(?=[\\s]|$)|notPunctSpace(_+)(?!_)(?=punctSpace|$)|(?!_)[\\s](_+)(?=notPunctSpace)|[\\s](_+)(?!_)(?=punct)|(?!_)punct(_+)(?!_)(?=punct)|(?:(?!_)punct|notPunctSpace)(_+)(?!_)(?=notPunctSpace)";
var Fn = g3(jn, "gu").replace(/notPunctSpace/g, me).replace(/punctSpace/g, ke).replace(/punct/g, V2).getRegex();
var Nn = g3(/^~~?(?:((?!~)punct)|[^\s~])/, "u").replace(/punct/g, V2).getRegex();
var vn = "^[^~]+(?=[^~])|(?!~)punct(~~?)(?=[\\s]|$)|notPunctSpace(~~?)(?!~)(?=punctSpace|$)|(?!~)punctSpace(~~?)(?=notPunctSpace)|[\\s](~~?)(?!~)(?=punct)|(?!~)punct(~~?)(?!~)(?=punct)|notPunctSpace(~~?)(?=notPunctSpace)";
var Zn = g3(vn, "gu").replace(/notPunctSpace/g, me).replace(/punctSpace/g, ke).replace(/punct/g, V2).getRegex();
var Gn = /\\([!"#$%&'()*+,\-./:;<=>?@\[\]\\^_`{|}~])/g;
var Wn = g3(/(`+)(?:[^`]|[^`][\s\S]*?[^`])\1(?!`)|`+|\\(punct)/, "gu").replace(/punct/g, V2).getRegex();
var Un = g3(/^<(scheme:[^ \x00-\x1f<>]*|email)>/).replace("scheme", /[a-zA-Z][a-zA-Z0-9+.-]{1,31}/).replace("email", /[a-zA-Z0-9.!#$%&'*+/=?^_`{|}~-]+(@)[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?)+(?![-_])/).getRegex();
var Qn = g3(et).replace("(?:-->|$)", "-->").getRegex();
var Kn = g3("^comment|^</[a-zA-Z][a-zA-Z0-9-]*\\s*>|^<[a-zA-Z][a-zA-Z0-9-]*(?:attribute)*?\\s*/?>|^<\\?[\\s\\S]*?\\?>|^<![a-zA-Z]+\\s[\\s\\S]*?>|^<!\\[CDATA\\[[\\s\\S]*?\\]\\]>").replace("comment", Qn).replace("attribute", /\s+[a-zA-Z:_][\w.:-]*(?:\s*=\s*"[^"]*"|\s*=\s*'[^']*'|\s*=\s*[^\s"'=<>`]+)?/).getRegex();
var Dt = /\[(?:\\[\s\S]|[^\[\]\\])*\]/;
var _e = g3(/(?:\[(?:brackets|\\[\s\S]|[^\[\]\\])*\]|\\[\s\S]|`+(?!`)[^`]*?`+(?!`)|``+(?=\])|[^\[\]\\`])*?/).replace("brackets", Dt).getRegex();
var Ae = /\\[^ \t\n\x00-\x1f]|\\(?=[ \t\n])|[^ \t\n\x00-\x1f\\()]/;
var Xn = g3(/\((?:char)*\)/).replace("char", Ae).getRegex();
var Vn = g3(/\((?:char|p1)*\)/).replace("char", Ae).replace("p1", Xn).getRegex();
var Jn = g3(/\((?:char|p2)*\)/).replace("char", Ae).replace("p2", Vn).getRegex();
var Yn = g3(/(?!<)(?:char|p3)+/).replace("char", Ae).replace("p3", Jn).getRegex();
var er = g3(/^!?\[(label)\]\([ \t\n]*(href)(?:(?:[ \t]+(?:\n[ \t]*)?|\n[ \t]*)(title))?[ \t\n]*\)/).replace("label", _e).replace("href", g3(/<(?:\\.|[^\n<>\\])*>|bareHref|(?=\))/).replace("bareHref", Yn).getRegex()).replace("title", /"(?:\\[\s\S]|[^"\\])*"|'(?:\\[\s\S]|[^'\\])*'|\((?:\\[\s\S]|[^()\\])*\)/).getRegex();
var tr = g3(/^!?\[(label)\]\[(ref)\]/).replace("label", _e).replace("ref", Ye).getRegex();
var nr = g3(/^!?\[(ref)\](?:\[\])?/).replace("ref", Ye).getRegex();
var Rt = /(?!\s*\])(?:\\[\s\S]|[^\[\]\\]){1,999}/;
var rr = g3(/(?:[^\[\]\\`]*(?:\[(?:brackets|\\[\s\S]|[^\[\]\\])*\]|\\[\s\S]|`+(?!`)[^`]*?`+(?!`)|``+(?=\]))){0,999}?[^\[\]\\`]*?/).replace("brackets", Dt).getRegex();
var sr = g3("reflink|nolink(?!\\()", "g").replace("reflink", g3(/^!?\[(label)\]\[(ref)\]/).replace("label", rr).replace("ref", Rt).getRegex()).replace("nolink", g3(/^!?\[(ref)\](?:\[\])?/).replace("ref", Rt).getRegex()).getRegex();
var rt = /[hH][tT][tT][pP][sS]?|[fF][tT][pP]/;
var qt = /[a-zA-Z0-9-_]+(?:\.[a-zA-Z0-9-_]*[a-zA-Z0-9])+(?![\w-])/;
var Ht = g3(/[A-Za-z0-9._+-]+@domain/).replace("domain", qt).getRegex();
var ir = g3(/(?:mailto:email|xmpp:email(?:\/[A-Za-z0-9@.]+)?)/).replace(/email/g, Ht).getRegex();
var st = { anyPunctuation: Gn, anyPunctuationOutsideCode: Wn, autolink: Un, blockSkip: Ln, br: $t, code: Pn, del: ge, delLDelim: ge, delRDelim: ge, emStrongLDelim: En, emStrongRDelimAst: Mn, emStrongRDelimUnd: Hn, escape: wn, link: er, nolink: nr, punctuation: Sn, reflink: tr, reflinkSearch: sr, tag: Kn, text: yn, url: ge };
var or = { ...st, emStrongLDelim: zn, emStrongRDelimAst: qn, emStrongRDelimUnd: Fn, link: g3(/^!?\[(label)\]\((.*?)\)/).replace("label", _e).getRegex(), reflink: g3(/^!?\[(label)\]\s*\[([^\]]*)\]/).replace("label", _e).getRegex() };
function jt(a7) {
  return g3(/^(?:emailHead[^a-zA-Z0-9](?=emailProtocol)|(`+|~+|[^`~])(?:(?=[`~])|(?= {2,}\n)|emailAhead[\s\S]*?(?:(?=[\\<!\[`*~_]|\b_|protocolStart(?:protocol):\/\/|wwwStart|$)|[^ ](?= {2,}\n)|[^a-zA-Z0-9](?=emailProtocol)emailTail)))/).replace("emailHead", a7 ? /[A-Za-z0-9.+-]+(?=@)|/ : "").replace("emailAhead", a7 ? /(?=[a-zA-Z0-9.!#$%&'*+\/=?_`{\|}~-]+@)|/ : "").replace("emailTail", a7 ? /|[^a-zA-Z0-9.!#$%&'*+\/=?_`{\|}~-](?=[a-zA-Z0-9.!#$%&'*+\/=?_`{\|}~-]+@)/ : "").replace("protocolStart", Ke ? "(?<![a-zA-Z])" : "").replace("protocol", rt).replace(/emailProtocol/g, /(?:mailto|xmpp):/).replace("wwwStart", Ke ? "(?<![^\\s*_~(])www\\." : "www\\.").getRegex();
}
function Ft(a7) {
  return g3(a7).replace("\\b_", "\\b_| {2,}\\n").replace(/\{2,\}/g, "*").getRegex();
}
var Oe = { ...st, emStrongRDelimAst: Bn, emStrongLDelim: An, delLDelim: Nn, delRDelim: Zn, url: g3(/^emailProtocol|^((?:protocol):\/\/|www\.)(?:[a-zA-Z0-9\-]+\.?)+[^\s<]*|^email/).replace("emailProtocol", ir).replace("protocol", rt).replace("email", g3(Ht).replace("@", "(@)").getRegex()).getRegex(), del: /^(~~?)(?=[^\s~])((?:\\[\s\S]|[^\\])*?(?:\\[\s\S]|[^\s~\\]))\1(?=[^~]|$)/, text: jt(true) };
var Nt = { ...Oe, br: g3($t).replace("{2,}", "*").getRegex(), text: Ft(Oe.text) };
var Xe = { bare: g3(/(^|[^A-Za-z0-9._+-])[A-Za-z0-9._+-]+(?=@domain)/, "g").replace("domain", qt).getRegex(), urlStart: g3(/^(?:(?:protocol):\/\/|www\.[a-zA-Z0-9-]|(?:mailto|xmpp):)/).replace("protocol", rt).getRegex(), text: jt(false) };
var ar = { ...Xe, text: Ft(Xe.text) };
function vt(a7) {
  if (a7.url === Oe.url) {
    if (a7.text === Oe.text) return Xe;
    if (a7.text === Nt.text) return ar;
  }
}
var Te = { normal: nt, gfm: Rn, pedantic: Tn };
var J3 = { normal: st, gfm: Oe, breaks: Nt, pedantic: or };
var lr = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };
var Zt = (a7) => lr[a7];
function D3(a7, e3) {
  if (e3) {
    if (O3.escapeTest.test(a7)) return a7.replace(O3.escapeReplace, Zt);
  } else if (O3.escapeTestNoEncode.test(a7)) return a7.replace(O3.escapeReplaceNoEncode, Zt);
  return a7;
}
function Wt(a7) {
  return O3.numericCharacterReference.test(a7) ? a7.replace(O3.numericCharacterReferenceOrAmpersand, (e3, n2, t4) => {
    if (n2 === void 0 && t4 === void 0) return "&amp;";
    let s3 = n2 === void 0 ? Number.parseInt(t4, 16) : Number.parseInt(n2, 10);
    return s3 === 0 || s3 > 1114111 || s3 >= 55296 && s3 <= 57343 ? "�" : s3 === 38 ? "&amp;" : String.fromCodePoint(s3);
  }) : a7;
}
function it(a7) {
  try {
    a7 = encodeURI(a7).replace(O3.percentDecode, "%");
  } catch {
    return null;
  }
  return a7;
}
function $e(a7, e3) {
  let t4 = a7.replace(O3.findPipe, (s3, r3, i3) => {
    let o4 = r3;
    for (; i3[o4 - 1] === "\\"; ) o4--;
    return (r3 - o4) % 2 ? "|" : " |";
  }).split(O3.splitPipe);
  if (O3.tableContent.test(t4[0]) || t4.shift(), t4.length > 0 && !O3.tableContent.test(t4[t4.length - 1]) && t4.pop(), e3) for (t4.length > e3 && (t4.length = e3); t4.length < e3; ) t4.push("");
  for (let s3 = 0; s3 < t4.length; s3++) {
    let r3 = t4[s3], i3 = r3.search(O3.tableContent);
    if (i3 === -1) {
      t4[s3] = "";
      continue;
    }
    let o4 = r3.length;
    for (; !O3.tableContent.test(r3[o4 - 1]); ) o4--;
    t4[s3] = r3.slice(i3, o4).replace(O3.slashPipe, "|");
  }
  return t4;
}
function Q3(a7, e3) {
  let n2 = a7.length;
  for (; n2 > 0 && a7[n2 - 1] === e3; ) n2--;
  return a7.slice(0, n2);
}
function ze(a7) {
  let e3 = a7.length;
  for (; e3 > 0; ) {
    let n2 = a7.charCodeAt(e3 - 1);
    if (n2 !== 32 && n2 !== 9 && n2 !== 10) break;
    e3--;
  }
  return a7.slice(0, e3);
}
function ot(a7) {
  let e3 = a7.split(`
`), n2 = e3.length - 1;
  for (; n2 >= 0 && O3.blankLine.test(e3[n2]); ) n2--;
  return e3.length - n2 <= 2 ? a7 : e3.slice(0, n2 + 1).join(`
`);
}
function xe(a7, e3 = false) {
  let n2 = e3 ? O3.multipleSpaceGlobal : O3.multipleSpaceTabGlobal, t4 = a7.trim().replace(n2, " ").toLowerCase();
  return t4.includes("ı") ? t4.split("ı").map((s3) => s3.toUpperCase().toLowerCase()).join("ı") : t4.toUpperCase().toLowerCase();
}
function at(a7, e3) {
  if (a7.indexOf(e3[0]) === -1 && a7.indexOf(e3[1]) === -1) return -1;
  let n2 = 0;
  for (let t4 = 0; t4 < a7.length; t4++) if (a7[t4] === "\\") t4++;
  else if (a7[t4] === e3[0]) n2++;
  else if (a7[t4] === e3[1] && (n2--, n2 < 0)) return t4;
  return n2 > 0 ? -2 : -1;
}
var ur = `?!.,:*_'"~`;
function cr(a7) {
  return a7 >= 48 && a7 <= 57 || a7 >= 65 && a7 <= 90 || a7 >= 97 && a7 <= 122;
}
function Ut(a7) {
  let e3 = a7.length, n2;
  for (; e3 > 0; ) {
    let t4 = a7[e3 - 1];
    if (t4 === ")") {
      if (n2 === void 0) {
        n2 = 0;
        for (let s3 = 0; s3 < e3; s3++) a7[s3] === "(" ? n2-- : a7[s3] === ")" && n2++;
      }
      if (n2 <= 0) break;
      n2--, e3--;
    } else if (t4 === ";") {
      let s3 = e3 - 2;
      for (; s3 >= 0 && cr(a7.charCodeAt(s3)); ) s3--;
      e3 = s3 >= 0 && s3 < e3 - 2 && a7[s3] === "&" ? s3 : e3 - 1;
    } else if (ur.includes(t4)) e3--;
    else break;
  }
  return e3;
}
var te = /* @__PURE__ */ new WeakMap();
function lt(a7) {
  let e3 = { "*": -1, _: -1 }, n2 = -1, t4 = a7.length;
  for (let s3 = 0; s3 < t4; s3++) {
    let r3 = a7[s3];
    if (r3 !== "*" && r3 !== "_" && r3 !== "~") continue;
    let i3 = s3 === 0 ? `
` : a7[s3 - 1], o4 = s3 + 1;
    for (; o4 < t4 && a7[o4] === r3; ) o4++;
    i3 !== " " && i3 !== "	" && i3 !== `
` && i3 !== "\r" && i3 !== "\f" && (r3 === "~" ? n2 = s3 : e3[r3] = s3), s3 = o4 - 1;
  }
  return { maskedSrc: a7, lastPossibleEmStrongCloserIndex: e3, lastPossibleDelCloserIndex: n2 };
}
function Gt(a7) {
  let e3 = { "*": [], _: [] }, n2 = { "*": [], _: [] }, t4 = a7.length;
  for (let r3 = 0; r3 < t4; r3++) {
    let i3 = a7[r3];
    if (i3 !== "*" && i3 !== "_") continue;
    let o4 = r3 === 0 ? `
` : a7[r3 - 1], u3 = r3 + 1;
    for (; u3 < t4 && a7[u3] === i3; ) u3++;
    o4 !== " " && o4 !== "	" && o4 !== `
` && o4 !== "\r" && o4 !== "\f" && (e3[i3].push(r3), n2[i3].push(u3 - r3)), r3 = u3 - 1;
  }
  let s3 = { "*": [], _: [] };
  for (let r3 of ["*", "_"]) {
    let i3 = n2[r3], o4 = new Array(i3.length), u3 = 0;
    for (let c3 = i3.length - 1; c3 >= 0; c3--) u3 += i3[c3], o4[c3] = u3;
    s3[r3] = o4;
  }
  return { closerRunStarts: e3, closerCharSuffix: s3 };
}
function Qt(a7, e3, n2) {
  let t4 = e3 === void 0 ? {} : lt(e3);
  n2 && (t4.tag = n2);
  let s3 = te.get(a7);
  s3 ? s3.push(t4) : te.set(a7, [t4]);
}
function Kt(a7) {
  let e3 = te.get(a7);
  e3 && (e3.pop(), e3.length === 0 && te.delete(a7));
}
function Me(a7, e3, n2) {
  let t4 = te.get(a7)?.at(-1);
  return t4?.maskedSrc === e3 ? t4.lastPossibleEmStrongCloserIndex[n2] : lt(e3).lastPossibleEmStrongCloserIndex[n2];
}
function Xt(a7, e3, n2, t4) {
  let s3 = te.get(a7)?.at(-1), r3;
  s3 && s3.maskedSrc === e3 ? (s3.closerRunIndex || (s3.closerRunIndex = Gt(e3)), r3 = s3.closerRunIndex) : r3 = Gt(e3);
  let i3 = r3.closerRunStarts[n2], o4 = 0, u3 = i3.length;
  for (; o4 < u3; ) {
    let c3 = o4 + u3 >>> 1;
    i3[c3] < t4 ? o4 = c3 + 1 : u3 = c3;
  }
  return o4 < i3.length ? r3.closerCharSuffix[n2][o4] : 0;
}
function Be(a7, e3) {
  let n2 = te.get(a7)?.at(-1);
  return n2?.maskedSrc === e3 ? n2.lastPossibleDelCloserIndex : lt(e3).lastPossibleDelCloserIndex;
}
function ut(a7, e3) {
  let n2 = te.get(a7)?.at(-1)?.tag;
  return n2 && n2.currentSrc === e3 ? n2 : void 0;
}
function we(a7, e3) {
  let n2 = a7.lastGt ??= a7.src.lastIndexOf(">");
  if (n2 <= e3) return false;
  let t4 = a7.src, s3 = t4.charCodeAt(e3 + 1);
  return s3 === 63 ? (a7.lastPiEnd ??= t4.lastIndexOf("?>")) >= e3 + 2 : s3 === 33 ? t4.charCodeAt(e3 + 2) === 45 && t4.charCodeAt(e3 + 3) === 45 ? (a7.lastCommentEnd ??= t4.lastIndexOf("-->")) >= e3 + 2 : t4.startsWith("<![CDATA[", e3) ? (a7.lastCdataEnd ??= t4.lastIndexOf("]]>")) >= e3 + 9 : n2 >= e3 + 3 : true;
}
function De(a7, e3 = 0) {
  let n2 = e3, t4 = "";
  for (let s3 of a7) if (s3 === "	") {
    let r3 = 4 - n2 % 4;
    t4 += " ".repeat(r3), n2 += r3;
  } else t4 += s3, n2++;
  return t4;
}
function ct(a7, e3, n2) {
  let t4 = n2.blockquoteFenceClose.exec(a7)?.[1];
  return t4 && t4[0] === e3[0] && t4.length >= e3.length;
}
function Vt(a7, e3) {
  let n2 = 0, t4 = 0;
  for (; a7[t4] === " " || a7[t4] === "	"; ) {
    let s3 = a7[t4] === "	" ? 4 - n2 % 4 : 1;
    if (n2 + s3 > e3) return n2 < e3 ? " ".repeat(n2 + s3 - e3) + a7.slice(t4 + 1) : a7.slice(t4);
    n2 += s3, t4++;
  }
  return a7.slice(t4);
}
function Jt(a7) {
  let e3 = "", n2 = 0;
  for (let t4 = 0; t4 < a7.length; t4++) {
    let s3 = a7[t4], r3 = "", i3 = 0, o4 = 0, u3 = 0, c3 = 0, l3 = 0;
    for (; l3 < s3.length && u3 < c3 + 4; l3++) if (s3[l3] === " " || s3[l3] === "	") u3 += s3[l3] === " " ? 1 : 4 - u3 % 4;
    else if (s3[l3] === ">" && (!e3 || i3 < n2)) r3 += " ".repeat(u3 - r3.length) + ">", u3++, i3++, o4 = l3 + 1, c3 = u3 + +(s3[o4] === " " || s3[o4] === "	");
    else break;
    i3 !== n2 && (e3 = "");
    let h3 = i3 ? r3 + " ".repeat(u3 - r3.length) + s3.slice(l3) : s3, p3 = h3.slice(c3);
    if (e3) {
      if (!ct(p3, e3, O3)) {
        s3[o4] === "	" && r3.length % 4 !== 3 && (r3 += " ".repeat(4 - r3.length % 4), o4++), a7[t4] = r3 + s3.slice(o4);
        continue;
      }
      e3 = "";
    } else {
      if (O3.blockquoteListItemStart.test(p3)) break;
      e3 = O3.blockquoteFenceOpen.exec(p3)?.[1] ?? "", n2 = i3;
    }
    a7[t4] = h3;
  }
}
var Ne = J3.normal.tag;
var ht = J3.normal.autolink;
function pr(a7, e3) {
  let n2 = "";
  for (let t4 = 0; t4 < a7.length; t4++) {
    if (a7[t4] === "`") {
      let s3 = e3.inline.code.exec(a7.slice(t4));
      if (s3) {
        n2 += s3[0], t4 += s3[0].length - 1;
        continue;
      }
    }
    if (a7[t4] === "\\" && (a7[t4 + 1] === "[" || a7[t4 + 1] === "]")) {
      n2 += a7[t4 + 1], t4++;
      continue;
    }
    n2 += a7[t4];
  }
  return n2;
}
function Yt(a7, e3, n2, t4, s3) {
  let r3 = e3.href, i3 = e3.title || null, o4 = pr(a7[1], s3), u3 = a7[0].charAt(0) === "!", c3 = t4.state.inLink, l3 = t4.state.linkEmitted, h3 = t4.state.inRawBlock;
  t4.state.inLink = true, t4.state.linkEmitted = false;
  let p3 = t4.inlineTokens(a7[1]), f4 = t4.state.linkEmitted;
  if (t4.state.linkEmitted = l3, t4.state.inLink = c3, !u3) {
    if (f4) {
      t4.state.inRawBlock = h3;
      return;
    }
    t4.state.linkEmitted = true;
  }
  return { type: u3 ? "image" : "link", raw: n2, href: r3, title: i3, text: o4, tokens: p3 };
}
function hr(a7, e3, n2, t4) {
  let s3 = n2.other.indentCodeCompensation.exec(a7);
  if (s3 === null) return e3;
  let r3 = s3[1].length;
  return e3.split(`
`).map((i3) => {
    let o4 = n2.other.beginningSpace.exec(i3);
    if (o4 === null) return i3;
    let [u3] = o4, c3 = u3.indexOf("	");
    if (c3 !== -1 && c3 < r3) {
      if (t4) return " ".repeat(4 - r3) + i3.slice(c3 + 1);
      if (a7[r3] === "~") return i3;
    }
    return i3.slice(Math.min(u3.length, r3));
  }).join(`
`);
}
function qe(a7, e3, n2) {
  return a7.includes("	") ? a7.replace(n2.leadingSpaceTab, (t4) => De(t4, e3)) : a7;
}
function He(a7) {
  let e3 = a7.indexOf(`
`);
  return e3 < 0 ? a7 : a7.slice(0, e3);
}
function en(a7, e3, n2) {
  let t4 = e3.listTextInterrupt.exec(a7);
  return !t4 || n2 && t4[0] === "|";
}
function tn(a7, e3, { other: n2 }) {
  if (a7 === "?") return a7;
  if (a7) return ct(e3, a7, n2) ? "" : a7;
  let t4 = 0;
  for (; t4 < 3 && e3[t4] === " "; ) t4++;
  return e3[t4] === "<" || e3[t4] === ">" || n2.blockquoteListItemStart.test(e3) ? "?" : e3[t4] !== "`" && e3[t4] !== "~" ? "" : n2.blockquoteFenceOpen.exec(e3)?.[1] ?? "";
}
function dr(a7, e3, n2, t4, s3) {
  let r3 = n2.split(`
`), i3 = 0, o4 = 0;
  for (let u3 of a7) {
    if (!e3.startsWith(u3.raw, i3)) return;
    let c3 = o4, l3 = u3.raw.split(`
`);
    if (i3 += u3.raw.length, o4 += l3.length - 1, u3.type !== "code" || u3.codeBlockStyle === "indented") continue;
    let h3 = l3.at(-1) ? l3 : l3.slice(0, -1), p3 = s3.blockquoteFenceOpen.exec(h3[0])?.[1], f4 = s3.blockquoteFenceClose.exec(h3.at(-1))?.[1];
    if (!p3) continue;
    let d3 = s3.indentCodeCompensation.exec(u3.raw)?.[1].length ?? 0, P4 = r3.slice(c3 + 1, c3 + h3.length - (f4?.[0] === p3[0] && f4.length >= p3.length ? 1 : 0));
    if (!P4.some((L2) => L2.includes("	"))) continue;
    let x4 = P4.map((L2) => Vt(L2, t4 + d3)).join(`
`);
    u3.text = !x4 || x4.endsWith(`
`) ? x4 + `
` : x4;
  }
}
function nn(a7, e3, n2) {
  let t4 = a7, s3;
  for (; !e3.test(t4) && (s3 = n2.other.nestedBlockMarker.exec(t4)); ) t4 = t4.slice(s3[0].length);
  return t4;
}
function rn(a7, e3, n2, t4, s3) {
  if (!e3.includes("<")) return false;
  let r3 = t4.inline.tag === Ne, i3 = t4.inline.autolink === ht, o4 = r3 || i3 ? ut(s3, a7) ?? { src: a7, currentSrc: a7 } : void 0, u3 = o4 ? o4.src.length - a7.length : 0, c3 = o4 ? o4.lastGt ??= o4.src.lastIndexOf(">") : 0;
  if (r3 && i3 && c3 <= u3 + n2) return false;
  for (let l3 = 0; l3 < e3.length; l3++) {
    if (e3[l3] === "\\") {
      l3++;
      continue;
    }
    if (e3[l3] === "`") {
      let d3 = t4.inline.code.exec(e3.slice(l3));
      if (d3) {
        l3 += d3[0].length - 1;
        continue;
      }
    }
    if (e3[l3] !== "<") continue;
    let h3 = u3 + n2 + l3;
    if (r3 && i3 && c3 <= h3) return false;
    let p3 = a7.slice(n2 + l3), f4 = (!r3 || we(o4, h3) ? t4.inline.tag.exec(p3) : null) || (!i3 || c3 > h3 ? t4.inline.autolink.exec(p3) : null);
    if (f4) {
      if (f4[0].length > e3.length - l3) return true;
      l3 += f4[0].length - 1;
    }
  }
  return false;
}
function pt(a7) {
  if (!a7) return false;
  let e3 = a7.length - 1;
  for (; e3 >= 0 && a7[e3].type === "space"; ) {
    if (a7[e3].raw.includes(`
`)) return false;
    e3--;
  }
  let n2 = a7[e3];
  return !n2 || n2.raw.endsWith(`
`) ? false : n2.type === "paragraph" || n2.type === "text" || n2.type === "def" ? true : n2.type === "list" ? pt(n2.items.at(-1)?.tokens) : n2.type === "blockquote" ? pt(n2.tokens) : false;
}
function je(a7, e3) {
  return e3?.lineColumn?.(a7.length - a7.indexOf(`
`) - 1) === -1;
}
function Fe(a7, e3) {
  if (!a7 || !e3.other.tableDelimiter.test(a7[2])) return;
  let n2 = $e(a7[1]), t4 = $e(a7[2]);
  if (n2.length === t4.length) return [n2, t4];
}
var fr = /* @__PURE__ */ new Set(["code", "heading", "hr", "html", "table"]);
var w4 = class a4 {
  options;
  rules;
  lexer;
  constructor(e3) {
    this.options = e3 || j3;
  }
  space(e3) {
    let n2 = this.rules.block.newline.exec(e3);
    if (n2 && n2[0].length > 0) return { type: "space", raw: n2[0] };
  }
  code(e3) {
    let n2 = this.lexer?.state.lastToken?.type;
    if (!this.options.pedantic && (n2 === "def" || this.options.gfm && (n2 === "paragraph" || n2 === "text"))) return;
    let t4 = this.rules.block.code.exec(e3);
    if (t4) {
      let s3 = this.options.pedantic ? t4[0] : ot(t4[0]), r3 = s3.replace(this.rules.other.codeRemoveIndent, "");
      return { type: "code", raw: s3, codeBlockStyle: "indented", text: r3 };
    }
  }
  fences(e3) {
    let n2 = this.rules.block.fences.exec(e3);
    if (n2) {
      let t4 = n2[0], s3 = hr(t4, n2[3] || "", this.rules, this.lexer.state.top && !this.lexer.state.inBlockquote);
      n2[3] !== void 0 && (s3 === "" || s3.endsWith(`
`)) && (s3 += `
`);
      let r3 = n2[2];
      if (r3) {
        let i3 = 0, o4 = r3.length;
        for (; i3 < o4 && (r3[i3] === " " || r3[i3] === "	"); ) i3++;
        for (; o4 > i3 && (r3[o4 - 1] === " " || r3[o4 - 1] === "	"); ) o4--;
        r3 = r3.slice(i3, o4).replace(this.rules.inline.anyPunctuation, "$1");
      }
      return { type: "code", raw: t4, lang: r3, text: s3 };
    }
  }
  heading(e3) {
    let n2 = this.rules.block.heading.exec(e3);
    if (n2) {
      let t4 = n2[2].trim();
      if (this.rules.other.endingHash.test(t4)) {
        let s3 = Q3(t4, "#");
        (this.options.pedantic || !s3 || this.rules.other.endingSpaceTabChar.test(s3)) && (t4 = s3.trim());
      }
      return { type: "heading", raw: Q3(n2[0], `
`), depth: n2[1].length, text: t4, tokens: this.lexer.inline(t4) };
    }
  }
  hr(e3) {
    let n2 = this.rules.block.hr.exec(e3);
    if (n2) return { type: "hr", raw: Q3(n2[0], `
`) };
  }
  blockquote(e3) {
    let n2 = this.rules.block.blockquote.exec(e3);
    if (n2) {
      let t4 = Q3(n2[0], `
`).split(`
`), s3 = t4.length, r3 = [], i3 = [], { pedantic: o4, gfm: u3 } = this.options, c3 = u3 && !o4, { state: l3 } = this.lexer, { other: h3 } = this.rules, { top: p3, lineColumn: f4, inBlockquote: d3, lastToken: P4 } = l3, x4 = n2[0].includes("	"), L2 = f4 && x4 ? /* @__PURE__ */ new Map() : void 0, $3 = 0, k3 = 0, E2 = 0, m3, z4 = "";
      l3.inBlockquote = true, l3.lineColumn = L2 && ((b2) => L2.get($3 - 1 - b2) ?? 0);
      try {
        for (; k3 < s3; ) {
          let b2 = m3 ? s3 : k3;
          for (; b2 < s3 && !h3.blockquoteStart.test(t4[b2]) && !(b2 > k3 && c3 && h3.tableDelimiterRow.test(t4[b2])); ) b2++;
          for (; b2 < s3 && h3.blockquoteStart.test(t4[b2]); ) b2++;
          let R2 = t4.slice(k3, b2);
          x4 && !m3 && p3 && !d3 && Jt(R2);
          let S2 = E2;
          for (let I2 = 0; I2 < R2.length; I2++) {
            let y3 = R2[I2];
            if (y3[0] === ">" || h3.blockquoteStart.test(y3)) {
              let T3 = y3.indexOf(">") + 1;
              y3 = y3.slice(T3);
              let F3 = y3[0] === " " || y3[0] === "	";
              if (x4) {
                let A4 = (f4?.(e3.length - S2) ?? 0) + T3;
                y3[0] === "	" && m3?.type !== "blockquote" && (y3 = qe(y3, A4, h3)), L2?.set($3, A4 + Number(F3));
              }
              F3 && (y3 = y3.slice(1));
            } else !m3 && I2 && h3.listSetextUnderline.test(y3) ? y3 = "    " + y3.trimStart() : m3?.type === "list" && c3 && h3.tableDelimiterRow.test(y3) && (y3 = y3.trimStart());
            S2 += t4[k3 + I2].length + 1, $3 += y3.length + 1, R2[I2] = y3;
          }
          let M2 = R2.join(`
`);
          if (m3) {
            let I2 = m3.raw + z4, y3 = I2 + `
` + M2;
            l3.lastToken = i3.at(-1), l3.top = p3;
            let T3 = this[m3.type](y3);
            i3.push(T3);
            let F3 = T3.raw.slice(I2.length).split(`
`).length - 1;
            if (m3.type === "blockquote") {
              y3.slice(T3.raw.length) === `
` && (F3 = R2.length);
              let A4 = r3.pop();
              r3.push(A4.slice(0, Math.max(0, A4.length - z4.length - m3.text.length)) + T3.text);
            }
            for (let A4 = 0; A4 < F3; A4++) {
              let pe = t4[k3++];
              E2 += pe.length + 1, m3.type === "list" && r3.push(h3.blockquoteStart.test(pe) ? R2[A4] : pe);
            }
            if (m3 = void 0, k3 === s3 || !h3.blockquoteStart.test(t4[k3])) break;
            continue;
          }
          if (k3 = b2, E2 = S2, r3.push(M2), l3.top = true, l3.lastToken = P4, this.lexer.blockTokens(M2, i3, true), b2 === s3) break;
          let C3 = i3.length - 1;
          if (z4 = "", !o4) for (; i3[C3]?.type === "space"; ) z4 = i3[C3--].raw + z4;
          let G2 = i3[C3]?.type;
          if (fr.has(G2) || G2 === "list" && !o4 && !pt(i3[C3].items.at(-1)?.tokens)) break;
          (G2 === "blockquote" || G2 === "list") && (m3 = i3[C3], i3.length = C3);
        }
      } finally {
        l3.lineColumn = f4, l3.top = p3, l3.inBlockquote = d3, l3.lastToken = P4;
      }
      return { type: "blockquote", raw: e3.slice(0, E2 - 1), tokens: i3, text: r3.join(`
`) };
    }
  }
  list(e3) {
    let { block: n2, other: t4 } = this.rules, s3 = n2.list.exec(e3);
    if (s3) {
      let { state: r3, inlineQueue: i3 } = this.lexer, { pedantic: o4, gfm: u3 } = this.options, c3 = u3 && !o4;
      if (!o4 && r3.lastToken?.type === "text" && !t4.listInterruptsParagraph.test(e3)) return;
      let l3 = e3, h3 = s3[1].trim(), p3 = h3.length > 1, f4 = { type: "list", raw: "", ordered: p3, start: p3 ? +h3.slice(0, -1) : "", loose: false, items: [] }, d3 = t4.listItemRegex(p3 ? "\\d{1,9}\\" + h3.slice(-1) : o4 ? "[*+-]" : "\\" + h3), { lineColumn: P4, top: x4 } = r3, L2 = [], $3 = false, k3 = !this.options.pedantic && this.fences === a4.prototype.fences && !this.options.extensions?.block?.length, E2 = [];
      for (; e3 && (s3 = d3.exec(e3)) && !n2.hr.test(e3); ) {
        let b2 = "", R2, S2 = P4?.(e3.length) ?? 0, M2 = e3;
        e3 = e3.slice(s3[0].length);
        let C3 = He(s3[2]), G2 = s3[1].length, I2 = o4 ? De(C3, G2) : qe(C3, S2 + G2, t4), y3 = t4.blankLine.test(I2), T3 = y3 ? He(e3) : "", F3 = y3 ? 1 : I2.search(t4.nonSpaceChar);
        F3 > 4 && (F3 = 1);
        let A4 = o4 ? 2 : G2 + F3;
        if (o4 ? b2 = I2.replace(t4.leadingSpaceTab, "") : y3 || (I2 = I2.slice(F3), b2 = I2), y3 && t4.blankLine.test(T3)) do
          e3 = e3.slice(T3.length + 1), T3 = He(e3);
        while (e3 && t4.blankLine.test(T3));
        else if (e3) {
          let he = t4.nextBulletRegex(A4), de = t4.hrRegex(A4), gt = t4.fencesBeginRegex(A4), kt = (o4 ? t4.pedanticHeadingBeginRegex : t4.headingBeginRegex)(A4), mt = t4.htmlBeginRegex(A4), sn = t4.blockquoteBeginRegex(A4), re = false, B3 = o4 ? -2 : -1, be = 0, ye = 0, Se = "";
          for (; e3; ) {
            let ve = He(e3);
            if (T3 = o4 ? ve.replace(t4.listReplaceNesting, "  ") : ve, he.test(T3) || sn.test(T3) || gt.test(T3) || kt.test(T3) || mt.test(T3) || de.test(T3)) break;
            let se = o4 ? T3 : qe(T3, 0, t4);
            if (se.search(t4.nonSpaceChar) >= A4 || t4.blankLine.test(T3)) b2 += `
` + se.slice(A4), re = false;
            else {
              if (y3) break;
              let ee = c3 && t4.tableDelimiterRow.test(T3);
              if (!o4 && !re) {
                let N2 = false, W = "";
                for (let v3 of b2.slice(ye).split(`
`)) {
                  if (Se = tn(Se, v3, this.rules), B3 === -2) continue;
                  let oe = v3.search(t4.nonSpaceChar);
                  if (ye += v3.length + 1, W && (oe < 0 || oe >= B3)) {
                    W = tn(W, v3.slice(B3), this.rules);
                    continue;
                  }
                  if (W = "", ee && oe < 0 && B3 > 0 && !be) {
                    N2 = true;
                    continue;
                  }
                  if (N2 && oe >= B3 + 4) continue;
                  if (N2 = false, B3 >= 0 && oe >= 0) {
                    let U2 = v3.slice(oe);
                    if (oe >= B3 + 4 || en(U2, t4, ee) || ee && t4.blockquoteListItemStart.test(U2) && !t4.listInterruptsParagraph.test(U2)) continue;
                  }
                  B3 = -1;
                  let X = ee ? De(v3, S2 + A4) : v3, ae = X.includes("	") ? X : nn(X, de, this.rules), Ce = ae.search(t4.nonSpaceChar);
                  if (Ce < 0) continue;
                  let Ie = ae.slice(Ce);
                  if (Ce < 4 && en(Ie, t4, ee)) {
                    B3 = X.length - Ie.length;
                    let U2 = X.indexOf(">");
                    ee && U2 >= 0 && U2 < B3 && (B3 = U2), be = ae === X ? B3 + 4 : 0;
                  } else if (ee && ae !== X && !t4.blockquoteStart.test(X)) {
                    if (Ie[0] === "<") {
                      let U2 = ae + b2.slice(ye - 1);
                      n2.html.exec(U2)?.[0] === U2 && (W = "?");
                    } else W = t4.blockquoteFenceOpen.exec(ae)?.[1] ?? "";
                    B3 = X.length - ae.length, be = 0, N2 = true;
                  } else Ce < 4 && "`~<".includes(Ie[0]) && (B3 = -2);
                }
                if (W || Se && Se !== "?") break;
                N2 && (B3 = -1);
              }
              let ie = I2;
              if (!o4 && !b2.includes(`
`) && !I2.includes("	") && (ie = nn(I2, de, this.rules), t4.blankLine.test(ie))) break;
              let Ze = !re && ie.replace(t4.tabCharGlobal, "    ").search(t4.nonSpaceChar) >= 4;
              if (!re) {
                if (Ze && B3 < 0 || gt.test(ie) || kt.test(ie) || mt.test(ie) || de.test(ie)) break;
                if (!o4) {
                  let N2 = I2.replace(t4.nestedContainerMarkers, "");
                  if (n2.fences.test(N2) || n2.heading.test(N2) || n2.hr.test(N2)) break;
                }
              }
              let Ge = !o4 && t4.listSetextUnderline.test(T3) && (Ze || re || !T3.includes("	") && n2.lheading.test(`${I2}
${T3}`)) ? " ".repeat(Ze ? be : B3 >= 0 && !be ? 0 : 4) + T3.trimStart() : T3;
              ee && ((R2 ??= /* @__PURE__ */ new Set()).add(b2.length + 1), Ge = T3.trimStart());
              let We = !o4 && !re && se.startsWith("    ") ? n2.list.exec(I2) : null;
              if (We?.[2]) {
                let N2 = We[1].length, W = qe(We[2], N2, t4), v3 = W.search(t4.nonSpaceChar);
                v3 > 0 && v3 <= 4 && !t4.nestedBlockMarker.test(W.slice(v3)) && se.search(t4.nonSpaceChar) >= N2 + v3 && t4.listInterruptsParagraph.test(se.slice(N2 + v3)) && (Ge = `    ${se}`);
              }
              b2 += `
` + Ge, ye = b2.length + 1, re = true;
            }
            y3 = t4.blankLine.test(T3), e3 = e3.slice(ve.length + 1), I2 = se.slice(A4);
          }
        }
        let pe = M2.slice(0, M2.length - e3.length);
        if (f4.loose || (f4.loose = $3, $3 = t4.doubleBlankLine.test(pe)), R2 || c3 && b2.includes("	") && b2.split(`
`).some((he) => t4.tableDelimiterRow.test(he.trimStart().replace(t4.nestedContainerMarkers, "")))) {
          let he = f4.items.length;
          L2[he] = (de) => R2?.has(f4.items[he].text.length - de) ? -1 : S2 + A4;
        }
        f4.items.push({ type: "list_item", raw: pe, task: !!u3 && t4.listIsTask.test(b2), loose: false, text: b2, tokens: [] }), k3 && E2.push(A4);
      }
      let m3 = f4.items.at(-1);
      if (m3) m3.raw = ze(m3.raw), m3.text = ze(m3.text);
      else return;
      f4.raw = ze(l3.slice(0, l3.length - e3.length));
      let z4 = [];
      for (let b2 = 0; b2 < f4.items.length; b2++) {
        let R2 = f4.items[b2];
        r3.top = false, z4.push(i3.length), r3.lineColumn = L2[b2];
        try {
          R2.tokens = this.lexer.blockTokens(R2.text, []);
        } finally {
          r3.lineColumn = P4, r3.top = x4;
        }
        if (k3 && R2.raw.includes("	") && R2.tokens.some((S2) => S2.type === "code") && dr(R2.tokens, R2.text, R2.raw, E2[b2], t4), !f4.loose) {
          for (let S2 of R2.tokens) if (S2.type === "space" && t4.anyLine.test(S2.raw)) {
            f4.loose = true;
            break;
          }
        }
      }
      for (let b2 = 0; b2 < f4.items.length; b2++) {
        let R2 = f4.items[b2], S2 = R2.tokens[0];
        if (R2.task && (S2?.type === "text" || S2?.type === "paragraph")) {
          R2.text = R2.text.replace(t4.listReplaceTask, ""), S2.raw = S2.raw.replace(t4.listReplaceTask, ""), S2.text = S2.text.replace(t4.listReplaceTask, "");
          for (let C3 = z4[b2]; C3 < i3.length; C3++) if (i3[C3].tokens === S2.tokens) {
            i3[C3].src = i3[C3].src.replace(t4.listReplaceTask, "");
            break;
          }
          let M2 = t4.listTaskCheckbox.exec(R2.raw);
          if (M2) {
            let C3 = { type: "checkbox", raw: M2[0] + " ", checked: M2[0][1] === "x" || M2[0][1] === "X" };
            R2.checked = C3.checked, f4.loose ? S2.tokens ? (S2.raw = C3.raw + S2.raw, S2.text = C3.raw + S2.text, S2.tokens.unshift(C3)) : R2.tokens.unshift({ type: "paragraph", raw: C3.raw, text: C3.raw, tokens: [C3] }) : R2.tokens.unshift(C3);
          }
        } else R2.task && (R2.task = false);
        if (f4.loose) {
          R2.loose = true;
          for (let M2 of R2.tokens) M2.type === "text" && (M2.type = "paragraph");
        }
      }
      return f4;
    }
  }
  html(e3) {
    let n2 = this.rules.block.html.exec(e3);
    if (n2) {
      let t4 = this.lexer.state.lastToken?.type;
      if (!this.options.pedantic && (t4 === "paragraph" || t4 === "text") && !this.rules.other.htmlBeginRegex(4).test(e3)) return;
      let s3 = ot(n2[0]);
      return { type: "html", block: true, raw: s3, pre: n2[1] === "pre" || n2[1] === "script" || n2[1] === "style", text: s3 };
    }
  }
  def(e3) {
    let n2 = this.rules.block.def.exec(e3);
    if (n2) {
      if (!this.rules.other.startAngleBracket.test(n2[2]) && at(n2[2], "()") !== -1) return;
      let t4 = xe(n2[1], this.options.pedantic), s3 = n2[2] ? n2[2].replace(this.rules.other.hrefBrackets, "$1").replace(this.rules.inline.anyPunctuation, "$1") : "", r3 = n2[3] ? n2[3].substring(1, n2[3].length - 1).replace(this.rules.inline.anyPunctuation, "$1") : n2[3];
      return { type: "def", tag: t4, raw: Q3(n2[0], `
`), href: s3, title: r3 };
    }
  }
  table(e3) {
    let { block: n2, other: t4 } = this.rules, s3;
    if (this.options.gfm && !this.options.pedantic) {
      let h3 = e3.includes(`
`) && t4.tableHeader.exec(e3);
      if (!h3) return;
      if (s3 = Fe(h3, this.rules), !s3 || je(e3, this.lexer?.state)) {
        this.lexer && (this.lexer.state.rejectedTable = h3[0]);
        return;
      }
    }
    let r3 = n2.table.exec(e3);
    if (!r3 || (s3 ??= Fe(r3, this.rules), !s3)) return;
    let [i3, o4] = s3, u3 = r3[3] && t4.tableContent.test(r3[3]) ? r3[3].replace(t4.tableRowBlankLine, "").split(`
`) : [], c3 = o4.map((h3) => t4.tableAlignRight.test(h3) ? "right" : t4.tableAlignCenter.test(h3) ? "center" : t4.tableAlignLeft.test(h3) ? "left" : null), l3 = (h3, p3) => h3.map((f4, d3) => ({ text: f4, tokens: this.lexer.inline(f4), header: p3, align: c3[d3] }));
    return { type: "table", raw: Q3(r3[0], `
`), header: l3(i3, true), align: c3, rows: u3.map((h3) => l3($e(h3, i3.length), false)) };
  }
  lheading(e3) {
    let { block: n2, other: t4 } = this.rules, r3 = (!this.options.pedantic && this.lexer?.state.lastToken?.type === "def" ? n2.lheadingAfterDef : n2.lheading).exec(e3);
    if (r3) {
      if (this.options.gfm && !this.options.pedantic && t4.tableDelimiter.test(r3[1])) for (let o4 = 0, u3; (u3 = r3[1].indexOf(`
`, o4)) >= 0; o4 = u3 + 1) {
        let c3 = t4.tableHeader.exec(r3[1].slice(o4));
        if (c3 && !je(e3.slice(o4), this.lexer?.state)) {
          if (Fe(c3, this.rules)) {
            this.lexer && (this.lexer.state.lheadingTableStop = e3.length - o4);
            return;
          }
          break;
        }
      }
      let i3 = r3[1].trim();
      return !this.options.pedantic && i3.includes(`
`) && (i3 = i3.replace(t4.setextContinuationIndent, `
`)), { type: "heading", raw: Q3(r3[0], `
`), depth: r3[2].charAt(0) === "=" ? 1 : 2, text: i3, tokens: this.lexer.inline(i3) };
    }
  }
  paragraph(e3) {
    let { block: n2, other: t4 } = this.rules, s3 = this.lexer.state.rejectedTable, i3 = (s3 && e3.startsWith(s3) ? Lt(n2.paragraph) : n2.paragraph).exec(e3);
    if (i3) {
      let o4 = i3[1].endsWith(`
`) ? i3[1].slice(0, -1) : i3[1], u3 = o4.indexOf(`
`) === -1 && o4.charCodeAt(0) > 32 ? o4 : o4.replace(t4.leadingSpaceTabGlobal, "");
      return { type: "paragraph", raw: i3[0], text: u3, tokens: this.lexer.inline(u3) };
    }
  }
  text(e3) {
    let { block: n2, other: t4 } = this.rules, s3 = n2.text.exec(e3);
    if (s3) {
      let r3 = this.lexer?.state, i3 = this.options.gfm && !this.options.pedantic, o4 = t4.textIndentedContinuation.exec(e3.slice(s3[0].length))?.[0] ?? "", u3 = s3[0] + o4;
      if (o4 && i3) {
        let l3 = u3.lastIndexOf(`
`), h3 = e3.slice(l3 + 1);
        Fe(t4.tableHeader.exec(h3), this.rules) && !je(h3, r3) && (u3 = u3.slice(0, l3));
      }
      let c3 = u3;
      return i3 && (o4 || je(e3, r3) || r3?.inBlockquote && r3.lastToken?.type === "text") ? c3 = u3.replace(t4.leadingSpaceTabGlobal, "") : o4 && (c3 = s3[0] + o4.replace(t4.codeRemoveIndent, "")), { type: "text", raw: u3, text: c3, tokens: this.lexer.inline(c3) };
    }
  }
  escape(e3) {
    if (e3.charCodeAt(0) !== 92) return;
    let n2 = this.rules.inline.escape.exec(e3);
    if (n2) return { type: "escape", raw: n2[0], text: n2[1] };
  }
  tag(e3) {
    if (e3.charCodeAt(0) !== 60) return;
    if (this.rules.inline.tag === Ne) {
      let t4 = ut(this, e3);
      if (t4 && !we(t4, t4.src.length - e3.length)) return;
    }
    let n2 = this.rules.inline.tag.exec(e3);
    if (n2) return !this.lexer.state.inLink && this.rules.other.startATag.test(n2[0]) ? this.lexer.state.inLink = true : this.lexer.state.inLink && this.rules.other.endATag.test(n2[0]) && (this.lexer.state.inLink = false), !this.lexer.state.inRawBlock && this.rules.other.startPreScriptTag.test(n2[0]) ? this.lexer.state.inRawBlock = true : this.lexer.state.inRawBlock && this.rules.other.endPreScriptTag.test(n2[0]) && (this.lexer.state.inRawBlock = false), { type: "html", raw: n2[0], inLink: this.lexer.state.inLink, inRawBlock: this.lexer.state.inRawBlock, block: false, text: n2[0] };
  }
  link(e3) {
    if (this.lexer.state.linkParenPossible === false) return;
    let n2 = e3.charCodeAt(0);
    if (n2 !== 91 && n2 !== 33) return;
    let t4 = this.rules.inline.link.exec(e3);
    if (t4) {
      let s3 = t4[0].charAt(0) === "!" ? 2 : 1;
      if (!this.options.pedantic && rn(e3, t4[1], s3, this.rules, this)) return;
      let r3 = t4[2].trim();
      if (!this.options.pedantic && this.rules.other.startAngleBracket.test(r3)) {
        if (!this.rules.other.endAngleBracket.test(r3)) return;
        let c3 = Q3(r3.slice(0, -1), "\\");
        if ((r3.length - c3.length) % 2 === 0) return;
      } else {
        let c3 = at(t4[2], "()");
        if (c3 === -2) return;
        if (c3 > -1) {
          let h3 = (t4[0].charAt(0) === "!" ? 5 : 4) + t4[1].length + c3;
          t4[2] = t4[2].substring(0, c3), t4[0] = t4[0].substring(0, h3).trim(), t4[3] = "";
        }
      }
      let i3 = Q3(t4[0].slice(0, -1), "\\");
      if ((t4[0].length - i3.length) % 2 === 0) return;
      let o4 = t4[2], u3 = "";
      if (this.options.pedantic) {
        let c3 = this.rules.other.pedanticHrefTitle.exec(o4);
        c3 && (o4 = c3[1], u3 = c3[3]);
      } else u3 = t4[3] ? t4[3].slice(1, -1) : "";
      return this.options.pedantic && (o4 = o4.trim()), this.rules.other.startAngleBracket.test(o4) && (this.options.pedantic && !this.rules.other.endAngleBracket.test(r3) ? o4 = o4.slice(1) : o4 = o4.slice(1, -1)), Yt(t4, { href: o4 && o4.replace(this.rules.inline.anyPunctuation, "$1"), title: u3 && u3.replace(this.rules.inline.anyPunctuation, "$1") }, t4[0], this.lexer, this.rules);
    }
  }
  reflink(e3, n2) {
    let t4 = e3.charCodeAt(0);
    if (t4 !== 91 && t4 !== 33) return;
    let s3;
    if ((s3 = this.rules.inline.reflink.exec(e3)) || (s3 = this.rules.inline.nolink.exec(e3))) {
      let r3 = s3[0].charAt(0) === "!" ? 2 : 1;
      if (!this.options.pedantic && rn(e3, s3[1], r3, this.rules, this)) return;
      let i3 = n2[xe(s3[2] || s3[1], this.options.pedantic)];
      if (!i3) {
        let o4 = s3[0].charAt(0);
        return { type: "text", raw: o4, text: o4 };
      }
      return Yt(s3, i3, s3[0], this.lexer, this.rules);
    }
  }
  emStrong(e3, n2, t4 = "") {
    let s3 = e3[0];
    if (s3 !== "*" && s3 !== "_") return;
    let r3 = n2.length - e3.length, i3 = Me(this, n2, s3);
    if (i3 <= r3) return;
    let o4 = this.rules.inline.emStrongLDelim.exec(e3);
    if (!o4 || !o4[1] && !o4[2] && !o4[3] && !o4[4]) return;
    let u3 = t4 === s3, c3 = r3;
    for (; !this.options.pedantic && c3 > 0 && n2[c3 - 1] === s3; ) c3--;
    let l3 = [...n2.slice(Math.max(0, c3 - 2), c3)].at(-1) ?? "", h3 = l3 === "*" || l3 === "_" || this.rules.inline.punctuation.test(l3);
    c3 < r3 && (t4 = l3);
    let p3 = c3 < r3 ? h3 : t4 === "*" || t4 === "_" || this.rules.inline.punctuation.test(t4);
    if (o4[4] && this.rules.other.unicodeAlphaNumeric.test(t4)) return;
    let f4 = o4[1] || o4[3] || "";
    if (!f4 || !t4 || p3) {
      let d3 = [...o4[0]].length - 1, P4, x4, L2 = d3, $3 = 0, k3 = 0, E2 = 0, m3 = 0, z4 = s3 === "*" ? "_" : "*", b2 = r3 - c3 + d3, R2 = !this.options.pedantic && !!l3.trim() && (!!f4 || s3 === "*" && !h3), S2 = s3 === "*" ? this.rules.inline.emStrongRDelimAst : this.rules.inline.emStrongRDelimUnd, M2 = r3 + d3;
      if (i3 < M2) return;
      n2 = n2.slice(-1 * e3.length + d3);
      let C3 = i3 - M2;
      for (S2.lastIndex = 0; (o4 = S2.exec(n2)) !== null && !(o4.index > C3); ) {
        if (P4 = o4[1] || o4[2] || o4[3] || o4[4] || o4[5] || o4[6], !P4) continue;
        x4 = [...P4].length;
        let G2 = x4 > L2 - d3, I2 = x4 <= k3 && !!((E2 + x4) % 3 || !(E2 % 3 || x4 % 3));
        if (I2) {
          for (; m3 < o4.index && n2[m3] !== z4; ) m3++;
          I2 = m3 >= o4.index;
        }
        if (o4[3] || o4[4]) {
          L2 += x4;
          continue;
        } else if ((o4[5] || o4[6] || R2 && G2) && b2 % 3 && !((b2 + x4) % 3)) {
          if (u3 && (o4[5] || o4[6])) break;
          I2 ? ($3 -= x4, k3 -= x4) : ($3 += x4, !this.options.pedantic && (o4[5] || o4[6]) && (k3 += x4, E2 = x4));
          continue;
        }
        if (I2 && L2 <= x4) {
          if (x4 !== k3 || S2.lastIndex > C3) break;
          k3 = 0, $3 -= x4, C3 = n2.indexOf(s3, S2.lastIndex);
          continue;
        }
        if (L2 -= x4, G2 && (k3 = 0), L2 > 0) continue;
        x4 = Math.min(x4, x4 + L2 + $3);
        let y3 = [...o4[0]][0].length, T3 = e3.slice(0, d3 + o4.index + y3 + x4);
        if (Math.min(d3, x4) % 2) {
          let A4 = T3.slice(1, -1);
          return { type: "em", raw: T3, text: A4, tokens: this.lexer.inlineTokens(A4) };
        }
        let F3 = T3.slice(2, -2);
        return { type: "strong", raw: T3, text: F3, tokens: this.lexer.inlineTokens(F3) };
      }
    }
  }
  codespan(e3) {
    if (e3.charCodeAt(0) !== 96) return;
    let n2 = this.rules.inline.code.exec(e3);
    if (n2) {
      let t4 = n2[2].replace(this.rules.other.newLineCharGlobal, " "), s3 = this.rules.other.nonSpaceChar.test(t4), r3 = this.rules.other.startingSpaceChar.test(t4) && this.rules.other.endingSpaceChar.test(t4);
      return s3 && r3 && (t4 = t4.substring(1, t4.length - 1)), { type: "codespan", raw: n2[0], text: t4 };
    }
  }
  br(e3) {
    let n2 = e3.charCodeAt(0);
    if (n2 !== 32 && n2 !== 92 && n2 !== 10) return;
    let t4 = this.rules.inline.br.exec(e3);
    if (t4) return { type: "br", raw: t4[0] };
  }
  del(e3, n2, t4 = "") {
    if (e3.charCodeAt(0) !== 126) return;
    let s3 = n2.length - e3.length, r3 = Be(this, n2);
    if (r3 <= s3) return;
    let i3 = this.rules.inline.delLDelim.exec(e3);
    if (!i3) return;
    if (!(i3[1] || "") || !t4 || t4 === "*" || t4 === "_" || s3 > 0 && n2[s3 - 1] === "_" || this.rules.inline.punctuation.test(t4)) {
      let u3 = [...i3[0]].length - 1, c3, l3, h3 = u3, p3 = this.rules.inline.delRDelim, f4 = s3 + u3;
      if (r3 < f4) return;
      n2 = n2.slice(-1 * e3.length + u3);
      let d3 = r3 - f4;
      for (p3.lastIndex = 0; (i3 = p3.exec(n2)) !== null && !(i3.index > d3); ) {
        if (c3 = i3[1] || i3[2] || i3[3] || i3[4] || i3[5] || i3[6], !c3 || (l3 = [...c3].length, l3 !== u3)) continue;
        if (i3[3] || i3[4]) {
          h3 += l3;
          continue;
        }
        if (h3 -= l3, h3 > 0) continue;
        l3 = Math.min(l3, l3 + h3);
        let P4 = [...i3[0]][0].length, x4 = e3.slice(0, u3 + i3.index + P4 + l3), L2 = x4.slice(u3, -u3);
        return { type: "del", raw: x4, text: L2, tokens: this.lexer.inlineTokens(L2) };
      }
    }
  }
  autolink(e3) {
    if (e3.charCodeAt(0) !== 60) return;
    let n2 = this.rules.inline.autolink.exec(e3);
    if (n2) {
      let t4, s3;
      return n2[2] === "@" ? (t4 = n2[1], s3 = "mailto:" + t4) : (t4 = n2[1], s3 = t4), { type: "link", raw: n2[0], text: t4, href: s3, autolink: true, tokens: [{ type: "text", raw: t4, text: t4 }] };
    }
  }
  url(e3) {
    let n2;
    if (n2 = this.rules.inline.url.exec(e3)) {
      let t4, s3;
      return n2[2] === "@" ? (t4 = n2[0], s3 = "mailto:" + t4) : (t4 = n2[0].slice(0, Ut(n2[0])), n2[1] === "www." ? s3 = "http://" + t4 : s3 = t4), { type: "link", raw: t4, text: t4, href: s3, autolink: true, tokens: [{ type: "text", raw: t4, text: t4 }] };
    }
  }
  inlineText(e3) {
    return dt(e3, this.rules.inline.text, this.lexer.state.inRawBlock);
  }
};
function dt(a7, e3, n2) {
  let t4 = e3.exec(a7);
  if (t4) return { type: "text", raw: t4[0], text: n2 ? t4[0] : Wt(t4[0]), escaped: n2 };
}
var q3 = class a5 {
  tokens;
  options;
  state;
  inlineQueue;
  tokenizer;
  #e;
  #t;
  #n = false;
  constructor(e3) {
    this.tokens = [], this.tokens.links = /* @__PURE__ */ Object.create(null), this.options = e3 || j3, this.options.tokenizer = this.options.tokenizer || new w4(), this.tokenizer = this.options.tokenizer, this.tokenizer.options = this.options, this.tokenizer.lexer = this, this.inlineQueue = [], this.state = { inLink: false, inRawBlock: false, linkEmitted: false, linkParenPossible: true, top: true, inBlockquote: false };
    let n2 = { other: O3, block: Te.normal, inline: J3.normal };
    this.options.pedantic ? (n2.block = Te.pedantic, n2.inline = J3.pedantic) : this.options.gfm && (n2.block = Te.gfm, this.options.breaks ? n2.inline = J3.breaks : n2.inline = J3.gfm), this.tokenizer.rules = n2;
  }
  #r(e3, n2) {
    let t4 = e3 === this.#t ? this.#n : e3.raw.endsWith(`
`);
    e3.raw += (t4 ? "" : `
`) + n2, this.#t = e3, this.#n = n2.length > 0 ? n2.endsWith(`
`) : true;
  }
  static get rules() {
    return { block: Te, inline: J3 };
  }
  static lex(e3, n2) {
    return new a5(n2).lex(e3);
  }
  static lexInline(e3, n2) {
    let t4 = new a5(n2);
    return e3.includes("\r") && (e3 = e3.replace(O3.carriageReturn, `
`)), t4.inlineTokens(e3);
  }
  lex(e3) {
    e3 = e3.replace(O3.carriageReturn, `
`), this.blockTokens(e3, this.tokens);
    for (let n2 = 0; n2 < this.inlineQueue.length; n2++) {
      let t4 = this.inlineQueue[n2];
      this.state.inRawBlock = false, this.inlineTokens(t4.src, t4.tokens);
    }
    return this.inlineQueue = [], this.tokens;
  }
  blockTokens(e3, n2 = [], t4 = false) {
    this.tokenizer.lexer = this;
    let s3 = this.state.lastToken;
    this.options.pedantic && (e3 = e3.replace(O3.tabCharGlobal, "    ").replace(O3.spaceLine, ""));
    let r3 = false, i3 = 0, o4 = 1 / 0, u3, c3 = this.options.gfm && !this.options.pedantic && this.tokenizer.paragraph === w4.prototype.paragraph;
    for (; e3; ) {
      if (e3.length < o4) o4 = e3.length;
      else {
        this.#s(e3.charCodeAt(0));
        break;
      }
      this.state.lastToken = n2.at(-1);
      let l3;
      if (this.options.extensions?.block?.some((p3) => (l3 = p3.call({ lexer: this }, e3, n2)) ? (e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false, true) : false)) continue;
      if (l3 = this.tokenizer.space(e3)) {
        e3 = e3.substring(l3.raw.length);
        let p3 = n2.at(-1);
        l3.raw.length === 1 && p3 !== void 0 ? (p3.raw += l3.raw, p3 === this.#t && (this.#n = l3.raw === `
`)) : (n2.push(l3), r3 = false);
        continue;
      }
      if (l3 = this.tokenizer.code(e3)) {
        e3 = e3.substring(l3.raw.length);
        let p3 = n2.at(-1);
        p3?.type === "paragraph" || p3?.type === "text" ? (this.#r(p3, l3.raw), p3.text += `
` + l3.text, this.inlineQueue.at(-1).src = p3.text, r3 && l3.raw.includes(`
`) && O3.lheadingContInterrupt.test(l3.raw) && (r3 = false)) : (n2.push(l3), r3 = false);
        continue;
      }
      if (l3 = this.tokenizer.fences(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.heading(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.hr(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.blockquote(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.list(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.html(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.def(e3)) {
        e3 = e3.substring(l3.raw.length);
        let p3 = n2.at(-1);
        p3?.type === "paragraph" || p3?.type === "text" ? (this.#r(p3, l3.raw), p3.text += `
` + l3.raw, this.inlineQueue.at(-1).src = p3.text, r3 && l3.raw.includes(`
`) && O3.lheadingContInterrupt.test(l3.raw) && (r3 = false)) : (this.tokens.links[l3.tag] || (this.tokens.links[l3.tag] = { href: l3.href, title: l3.title }), n2.push(l3), r3 = false);
        continue;
      }
      if (l3 = this.tokenizer.table(e3)) {
        e3 = e3.substring(l3.raw.length), n2.push(l3), r3 = false;
        continue;
      }
      if (r3 && e3.length < i3 && (r3 = false, i3 = 0), !r3) {
        if (l3 = this.tokenizer.lheading(e3)) {
          e3 = e3.substring(l3.raw.length), n2.push(l3), i3 = 0;
          continue;
        }
        this.state.lheadingTableStop ? (i3 = this.state.lheadingTableStop, this.state.lheadingTableStop = void 0) : i3 = 0;
      }
      let h3 = e3;
      if (this.options.extensions?.startBlock) {
        let p3 = 1 / 0, f4 = e3.slice(1), d3;
        this.options.extensions.startBlock.forEach((P4) => {
          d3 = P4.call({ lexer: this }, f4), typeof d3 == "number" && d3 >= 0 && (p3 = Math.min(p3, d3));
        }), p3 < 1 / 0 && p3 >= 0 && (h3 = e3.substring(0, p3 + 1));
      }
      if (this.state.top && (l3 = this.tokenizer.paragraph(h3))) {
        let p3 = n2.at(-1);
        (t4 || p3 === u3 && c3) && p3?.type === "paragraph" ? (this.#r(p3, l3.raw), p3.text += `
` + l3.text, this.inlineQueue.pop(), this.inlineQueue.at(-1).src = p3.text, u3 = p3) : (n2.push(l3), u3 = l3), t4 = h3.length !== e3.length, e3 = e3.substring(l3.raw.length), r3 = false;
        continue;
      }
      if (l3 = this.tokenizer.text(e3)) {
        e3 = e3.substring(l3.raw.length), e3.indexOf(`
`, 1) !== -1 && (this.#e ??= !this.options.pedantic && this.tokenizer.lheading === w4.prototype.lheading && this.tokenizer.space === w4.prototype.space && this.tokenizer.code === w4.prototype.code && this.tokenizer.hr === w4.prototype.hr && this.tokenizer.list === w4.prototype.list && this.tokenizer.html === w4.prototype.html && this.tokenizer.def === w4.prototype.def && this.tokenizer.table === w4.prototype.table && this.tokenizer.text === w4.prototype.text, this.#e && (r3 ? O3.lheadingLineInterrupt.test(l3.raw) && (r3 = false) : !O3.lheadingStartBlocker.test(l3.raw) && !O3.lheadingLineInterrupt.test(l3.raw) && (r3 = true)));
        let p3 = n2.at(-1);
        p3?.type === "text" ? (this.#r(p3, l3.raw), p3.text += `
` + l3.text, this.inlineQueue.pop(), this.inlineQueue.at(-1).src = p3.text) : n2.push(l3);
        continue;
      }
      if (e3) {
        this.#s(e3.charCodeAt(0));
        break;
      }
    }
    return this.state.top = true, this.state.rejectedTable = void 0, this.state.lastToken = s3, n2;
  }
  inline(e3, n2 = []) {
    return this.inlineQueue.push({ src: e3, tokens: n2 }), n2;
  }
  #o(e3) {
    if (!e3.includes("[")) return false;
    let n2 = this.tokenizer.rules.inline.link;
    for (let t4 of e3.matchAll(this.tokenizer.rules.inline.blockSkip)) if (n2.test(t4[0]) && e3.charAt(t4.index - 1) !== "!") return true;
    for (let t4 of e3.matchAll(this.tokenizer.rules.inline.reflinkSearch)) {
      let s3 = t4[0], r3 = s3.lastIndexOf("[");
      if (!(s3.charAt(0) === "!" || !Object.hasOwn(this.tokens.links, xe(s3.slice(r3 + 1, -1), this.options.pedantic))) && !(r3 > 1 && this.#o(s3.slice(1, r3 - 1)))) return true;
    }
    return false;
  }
  inlineTokens(e3, n2 = []) {
    this.tokenizer.lexer = this;
    let t4 = this.state.linkParenPossible;
    this.state.linkParenPossible = e3.includes(")");
    try {
      return this.#l(e3, n2);
    } finally {
      this.state.linkParenPossible = t4;
    }
  }
  #l(e3, n2) {
    let t4 = e3.includes("*") || e3.includes("_") || e3.includes("~"), s3 = e3.indexOf("<"), r3 = s3 !== -1 && e3.indexOf("<", s3 + 1) !== -1 ? { src: e3, currentSrc: e3 } : void 0, i3 = this.tokenizer.emStrong === w4.prototype.emStrong && this.tokenizer.del === w4.prototype.del, o4 = t4 || this.options.hooks?.emStrongMask || !i3 ? this.#c(e3, r3) : e3;
    if (!t4 && !r3) return this.#a(e3, o4, n2, false);
    let u3 = t4 && i3 && !this.options.extensions?.inline?.length && this.tokenizer.escape === w4.prototype.escape && this.tokenizer.tag === w4.prototype.tag && this.tokenizer.link === w4.prototype.link && this.tokenizer.reflink === w4.prototype.reflink && this.tokenizer.codespan === w4.prototype.codespan && this.tokenizer.br === w4.prototype.br && this.tokenizer.autolink === w4.prototype.autolink && this.tokenizer.url === w4.prototype.url && this.tokenizer.inlineText === w4.prototype.inlineText, c3 = this.tokenizer;
    Qt(c3, t4 ? o4 : void 0, r3);
    try {
      return this.#a(e3, o4, n2, u3, r3);
    } finally {
      Kt(c3);
    }
  }
  #i(e3, n2) {
    let t4 = e3.at(-1);
    t4?.type === "text" && !!t4.escaped === this.state.inRawBlock ? (t4.raw += n2, t4.text += n2) : e3.push({ type: "text", raw: n2, text: n2, escaped: this.state.inRawBlock });
  }
  #a(e3, n2, t4, s3, r3) {
    let i3 = this.tokenizer.url === w4.prototype.url && this.tokenizer.inlineText === w4.prototype.inlineText && vt(this.tokenizer.rules.inline), o4 = e3.length, u3 = i3 && e3.includes("@") ? e3.matchAll(i3.bare) : void 0, c3 = u3?.next().value, l3 = false, h3 = "", p3 = 1 / 0, f4 = -1;
    for (; e3; ) {
      if (r3 && (r3.currentSrc = e3), e3.length < p3) p3 = e3.length;
      else {
        this.#s(e3.charCodeAt(0));
        break;
      }
      l3 || (h3 = ""), l3 = false;
      let d3;
      if (this.options.extensions?.inline?.some((k3) => (d3 = k3.call({ lexer: this }, e3, t4)) ? (e3 = e3.substring(d3.raw.length), t4.push(d3), true) : false)) continue;
      if (d3 = this.tokenizer.escape(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.tag(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.link(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.reflink(e3, this.tokens.links)) {
        e3 = e3.substring(d3.raw.length);
        let k3 = t4.at(-1);
        d3.type === "text" && k3?.type === "text" ? (k3.raw += d3.raw, k3.text += d3.text) : t4.push(d3);
        continue;
      }
      let P4 = s3 ? e3[0] : "";
      if (P4 === "*" || P4 === "_") {
        let k3 = n2.length - e3.length;
        if (Me(this.tokenizer, n2, P4) <= k3) {
          let m3 = 1;
          for (; m3 < e3.length && e3.charCodeAt(m3) === P4.charCodeAt(0); ) m3++;
          this.#i(t4, e3.substring(0, m3)), e3 = e3.substring(m3), h3 = P4, l3 = true;
          continue;
        } else if (k3 >= f4) {
          let m3 = false;
          if (P4 === "_" && u3 && !this.state.inLink) {
            for (; c3 && c3.index + c3[0].length <= k3; ) c3 = u3.next().value;
            m3 = !!c3 && c3.index + c3[1].length <= k3;
          }
          if (!m3) {
            let z4 = 1;
            for (; z4 < e3.length && e3.charCodeAt(z4) === P4.charCodeAt(0); ) z4++;
            if (f4 = k3 + z4, z4 > 2) {
              let b2 = Xt(this.tokenizer, n2, P4, k3 + z4), R2 = z4 - b2;
              if (R2 > 0) {
                this.#i(t4, e3.slice(0, R2)), e3 = e3.slice(R2), P4 !== "_" && (h3 = P4), l3 = true;
                continue;
              }
            }
          }
        }
      } else if (P4 === "~") {
        let k3 = n2.length - e3.length;
        if (Be(this.tokenizer, n2) <= k3) {
          let m3 = 1;
          for (; m3 < e3.length && e3.charCodeAt(m3) === 126; ) m3++;
          this.#i(t4, e3.substring(0, m3)), e3 = e3.substring(m3), h3 = P4, l3 = true;
          continue;
        }
      }
      if (d3 = this.tokenizer.emStrong(e3, n2, h3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.codespan(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.br(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.del(e3, n2, h3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      if (d3 = this.tokenizer.autolink(e3)) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      let x4 = 1 / 0, L2 = 1 / 0;
      if (u3 && !this.state.inLink) {
        let k3 = o4 - e3.length;
        for (; c3 && c3.index + c3[0].length <= k3; ) c3 = u3.next().value;
        c3 && (x4 = c3.index + c3[1].length - k3, L2 = c3.index + c3[0].length - k3);
      }
      if (!this.state.inLink && (!i3 || x4 <= 0 || i3.urlStart.test(e3)) && (d3 = this.tokenizer.url(e3))) {
        e3 = e3.substring(d3.raw.length), t4.push(d3);
        continue;
      }
      let $3 = e3;
      if (this.options.extensions?.startInline) {
        let k3 = 1 / 0, E2 = e3.slice(1), m3;
        this.options.extensions.startInline.forEach((z4) => {
          m3 = z4.call({ lexer: this }, E2), typeof m3 == "number" && m3 >= 0 && (k3 = Math.min(k3, m3));
        }), k3 < 1 / 0 && k3 >= 0 && ($3 = e3.substring(0, k3 + 1));
      }
      if (x4 > 0 && L2 < $3.length && ($3 = $3.slice(0, x4)), d3 = i3 ? dt($3, i3.text, this.state.inRawBlock) : this.tokenizer.inlineText($3), d3) {
        if (e3 = e3.substring(d3.raw.length), d3.raw.slice(-1) !== "_") {
          let E2 = d3.raw, m3 = E2.charCodeAt(E2.length - 1);
          h3 = m3 >= 56320 && m3 <= 57343 && E2.length >= 2 && E2.charCodeAt(E2.length - 2) >= 55296 && E2.charCodeAt(E2.length - 2) <= 56319 ? E2.slice(-2) : E2.slice(-1);
        }
        l3 = true;
        let k3 = t4.at(-1);
        k3?.type === "text" ? (k3.raw += d3.raw, k3.text += d3.text) : t4.push(d3);
        continue;
      }
      if (e3) {
        this.#s(e3.charCodeAt(0));
        break;
      }
    }
    return t4;
  }
  #u(e3, n2, t4) {
    let { blockSkip: s3, tag: r3, autolink: i3 } = this.tokenizer.rules.inline, o4 = r3 === Ne, u3 = i3 === ht, c3 = t4 && e3 !== n2, l3 = "", h3 = 0, p3;
    for (s3.lastIndex = 0; p3 = s3.exec(e3); ) {
      let f4 = p3.index + (p3[2] ? p3[2].length : 0), d3 = p3.index + p3[0].length;
      if (e3.charAt(f4) === "<") {
        let P4 = !o4 || !t4 || we(t4, f4), x4 = !u3 || !t4 || p3[0] !== "<" || c3 && (t4.lastGt ??= n2.lastIndexOf(">")) > f4;
        if (!P4 && !x4) {
          s3.lastIndex = f4 + 1;
          continue;
        }
        let L2 = n2.slice(f4), $3 = P4 && r3.exec(L2) || x4 && i3.exec(L2);
        if (!$3) {
          s3.lastIndex = f4 + 1;
          continue;
        }
        d3 = f4 + $3[0].length, s3.lastIndex = d3;
      }
      l3 += e3.slice(h3, f4) + "[" + "a".repeat(d3 - f4 - 2) + "]", h3 = d3;
    }
    return l3 + e3.slice(h3);
  }
  #c(e3, n2) {
    let t4 = e3;
    if (this.tokens.links && e3.includes("[")) {
      let s3 = this.tokenizer.rules.inline.reflinkSearch, r3 = (i3) => {
        let o4 = i3.lastIndexOf("[");
        if (!Object.hasOwn(this.tokens.links, xe(i3.slice(o4 + 1, -1), this.options.pedantic))) return i3;
        if (o4 > 1 && i3.charAt(0) !== "!") {
          let u3 = i3.slice(1, o4 - 1);
          if (this.#o(u3)) return "[" + u3.replace(s3, r3) + "][" + "a".repeat(i3.length - o4 - 2) + "]";
        }
        return "[" + "a".repeat(i3.length - 2) + "]";
      };
      t4 = t4.replace(s3, r3);
    }
    return t4 = t4.replace(this.tokenizer.rules.inline.anyPunctuationOutsideCode, (s3, r3, i3) => i3 ? "+".repeat(s3.length) : r3 ? r3 + s3.slice(r3.length, -r3.length).replaceAll("`", "+") + r3 : s3), t4 = this.#u(t4, e3, n2), t4 = this.options.hooks?.emStrongMask?.call({ lexer: this }, t4) ?? t4, t4;
  }
  #s(e3) {
    let n2 = "Infinite loop on byte: " + e3;
    if (this.options.silent) console.error(n2);
    else throw new Error(n2);
  }
};
function ft(a7, e3 = false) {
  let n2;
  for (let t4 = 0; t4 < a7.length; t4++) {
    let s3 = a7[t4], r3 = s3;
    if (s3.type === "codespan" || s3.type === "escape" || e3 && s3.type === "text") {
      let i3 = D3(s3.text, true);
      i3 !== s3.text && (r3 = { ...s3, text: i3 });
    } else if (s3.type === "link" && s3.autolink) {
      let i3 = D3(s3.text, true), o4 = s3.tokens, u3 = o4 && (o4.length === 1 && o4[0].type === "text" && o4[0].text === s3.text ? i3 !== s3.text ? [{ ...o4[0], text: i3 }] : o4 : ft(o4, true));
      (i3 !== s3.text || u3 !== o4) && (r3 = u3 !== o4 ? { ...s3, text: i3, tokens: u3 } : { ...s3, text: i3 });
    } else if ("tokens" in s3 && s3.tokens) {
      let i3 = ft(s3.tokens, e3);
      i3 !== s3.tokens && (r3 = { ...s3, tokens: i3 });
    }
    r3 !== s3 ? (n2 || (n2 = a7.slice(0, t4)), n2.push(r3)) : n2 && n2.push(s3);
  }
  return n2 || a7;
}
var K3 = class {
  options;
  parser;
  constructor(e3) {
    this.options = e3 || j3;
  }
  space(e3) {
    return "";
  }
  code({ text: e3, lang: n2, escaped: t4 }) {
    let s3 = (n2 || "").trim().match(O3.notSpaceStart)?.[0], r3 = e3 ? e3.replace(O3.endingNewline, "") + `
` : "";
    return s3 ? '<pre><code class="language-' + D3(s3) + '">' + (t4 ? r3 : D3(r3, true)) + `</code></pre>
` : "<pre><code>" + (t4 ? r3 : D3(r3, true)) + `</code></pre>
`;
  }
  blockquote({ tokens: e3 }) {
    return `<blockquote>
${this.parser.parse(e3)}</blockquote>
`;
  }
  html({ text: e3 }) {
    return e3;
  }
  def(e3) {
    return "";
  }
  heading({ tokens: e3, depth: n2 }) {
    return `<h${n2}>${this.parser.parseInline(e3)}</h${n2}>
`;
  }
  hr(e3) {
    return `<hr>
`;
  }
  list(e3) {
    let n2 = e3.ordered, t4 = e3.start, s3 = "";
    for (let o4 = 0; o4 < e3.items.length; o4++) {
      let u3 = e3.items[o4];
      s3 += this.listitem(u3);
    }
    let r3 = n2 ? "ol" : "ul", i3 = n2 && t4 !== 1 ? ' start="' + t4 + '"' : "";
    return "<" + r3 + i3 + `>
` + s3 + "</" + r3 + `>
`;
  }
  listitem(e3) {
    return `<li>${this.parser.parse(e3.tokens)}</li>
`;
  }
  checkbox({ checked: e3 }) {
    return "<input " + (e3 ? 'checked="" ' : "") + 'disabled="" type="checkbox"> ';
  }
  paragraph({ tokens: e3 }) {
    return `<p>${this.parser.parseInline(e3)}</p>
`;
  }
  table(e3) {
    let n2 = "", t4 = "";
    for (let r3 = 0; r3 < e3.header.length; r3++) t4 += this.tablecell(e3.header[r3]);
    n2 += this.tablerow({ text: t4 });
    let s3 = "";
    for (let r3 = 0; r3 < e3.rows.length; r3++) {
      let i3 = e3.rows[r3];
      t4 = "";
      for (let o4 = 0; o4 < i3.length; o4++) t4 += this.tablecell(i3[o4]);
      s3 += this.tablerow({ text: t4 });
    }
    return s3 && (s3 = `<tbody>${s3}</tbody>`), `<table>
<thead>
` + n2 + `</thead>
` + s3 + `</table>
`;
  }
  tablerow({ text: e3 }) {
    return `<tr>
${e3}</tr>
`;
  }
  tablecell(e3) {
    let n2 = this.parser.parseInline(e3.tokens), t4 = e3.header ? "th" : "td";
    return (e3.align ? `<${t4} align="${e3.align}">` : `<${t4}>`) + n2 + `</${t4}>
`;
  }
  strong({ tokens: e3 }) {
    return `<strong>${this.parser.parseInline(e3)}</strong>`;
  }
  em({ tokens: e3 }) {
    return `<em>${this.parser.parseInline(e3)}</em>`;
  }
  codespan({ text: e3 }) {
    return `<code>${D3(e3, true)}</code>`;
  }
  br(e3) {
    return "<br>";
  }
  del({ tokens: e3 }) {
    return `<del>${this.parser.parseInline(e3)}</del>`;
  }
  link({ href: e3, title: n2, text: t4, tokens: s3, autolink: r3 }) {
    let i3 = r3 ? D3(t4, true) : this.parser.parseInline(s3), o4 = it(e3);
    if (o4 === null) return i3;
    e3 = D3(o4, r3);
    let u3 = '<a href="' + e3 + '"';
    return n2 && (u3 += ' title="' + D3(n2) + '"'), u3 += ">" + i3 + "</a>", u3;
  }
  image({ href: e3, title: n2, text: t4, tokens: s3 }) {
    s3 && (t4 = this.parser.parseInline(ft(s3), this.parser.textRenderer));
    let r3 = it(e3);
    if (r3 === null) return D3(t4);
    e3 = r3;
    let i3 = `<img src="${D3(e3)}" alt="${D3(t4)}"`;
    return n2 && (i3 += ` title="${D3(n2)}"`), i3 += ">", i3;
  }
  text(e3) {
    return "tokens" in e3 && e3.tokens ? this.parser.parseInline(e3.tokens) : "escaped" in e3 && e3.escaped ? e3.text : D3(e3.text);
  }
};
var Y2 = class {
  parser;
  strong({ text: e3, tokens: n2 }) {
    return n2 ? this.parser.parseInline(n2, this) : e3;
  }
  em({ text: e3, tokens: n2 }) {
    return n2 ? this.parser.parseInline(n2, this) : e3;
  }
  codespan({ text: e3 }) {
    return e3;
  }
  del({ text: e3, tokens: n2 }) {
    return n2 ? this.parser.parseInline(n2, this) : e3;
  }
  html({ text: e3 }) {
    return e3;
  }
  text({ text: e3 }) {
    return e3;
  }
  link({ text: e3, tokens: n2 }) {
    return n2 ? this.parser.parseInline(n2, this) : e3;
  }
  image({ text: e3, tokens: n2 }) {
    return n2 ? this.parser.parseInline(n2, this) : e3;
  }
  br() {
    return `
`;
  }
  checkbox({ raw: e3 }) {
    return e3;
  }
};
var H3 = class a6 {
  options;
  renderer;
  textRenderer;
  constructor(e3) {
    this.options = e3 || j3, this.options.renderer = this.options.renderer || new K3(), this.renderer = this.options.renderer, this.renderer.options = this.options, this.renderer.parser = this, this.textRenderer = new Y2(), this.textRenderer.parser = this;
  }
  static parse(e3, n2) {
    return new a6(n2).parse(e3);
  }
  static parseInline(e3, n2) {
    return new a6(n2).parseInline(e3);
  }
  parse(e3) {
    this.renderer.parser = this;
    let n2 = "";
    for (let t4 = 0; t4 < e3.length; t4++) {
      let s3 = e3[t4], r3 = this.options.extensions?.renderers;
      if (r3 && Object.hasOwn(r3, s3.type) && r3[s3.type]) {
        let o4 = s3, u3 = r3[o4.type].call({ parser: this }, o4);
        if (u3 !== false || !["space", "hr", "heading", "code", "table", "blockquote", "list", "checkbox", "html", "def", "paragraph", "text"].includes(o4.type)) {
          n2 += u3 === false ? "" : u3 ?? "";
          continue;
        }
      }
      let i3 = s3;
      switch (i3.type) {
        case "space": {
          n2 += this.renderer.space(i3);
          break;
        }
        case "hr": {
          n2 += this.renderer.hr(i3);
          break;
        }
        case "heading": {
          n2 += this.renderer.heading(i3);
          break;
        }
        case "code": {
          n2 += this.renderer.code(i3);
          break;
        }
        case "table": {
          n2 += this.renderer.table(i3);
          break;
        }
        case "blockquote": {
          n2 += this.renderer.blockquote(i3);
          break;
        }
        case "list": {
          n2 += this.renderer.list(i3);
          break;
        }
        case "checkbox": {
          n2 += this.renderer.checkbox(i3);
          break;
        }
        case "html": {
          n2 += this.renderer.html(i3);
          break;
        }
        case "def": {
          n2 += this.renderer.def(i3);
          break;
        }
        case "paragraph": {
          n2 += this.renderer.paragraph(i3);
          break;
        }
        case "text": {
          n2 += this.renderer.text(i3);
          break;
        }
        default: {
          let o4 = 'Token with "' + i3.type + '" type was not found.';
          if (this.options.silent) return console.error(o4), "";
          throw new Error(o4);
        }
      }
    }
    return n2;
  }
  parseInline(e3, n2 = this.renderer) {
    n2.parser = this;
    let t4 = "";
    for (let s3 = 0; s3 < e3.length; s3++) {
      let r3 = e3[s3], i3 = this.options.extensions?.renderers;
      if (i3 && Object.hasOwn(i3, r3.type) && i3[r3.type]) {
        let u3 = i3[r3.type].call({ parser: this }, r3);
        if (u3 !== false || !["escape", "html", "link", "image", "checkbox", "strong", "em", "codespan", "br", "del", "text"].includes(r3.type)) {
          t4 += u3 === false ? "" : u3 ?? "";
          continue;
        }
      }
      let o4 = r3;
      switch (o4.type) {
        case "escape": {
          t4 += n2.text(o4);
          break;
        }
        case "html": {
          t4 += n2.html(o4);
          break;
        }
        case "link": {
          t4 += n2.link(o4);
          break;
        }
        case "image": {
          t4 += n2.image(o4);
          break;
        }
        case "checkbox": {
          t4 += n2.checkbox(o4);
          break;
        }
        case "strong": {
          t4 += n2.strong(o4);
          break;
        }
        case "em": {
          t4 += n2.em(o4);
          break;
        }
        case "codespan": {
          t4 += n2.codespan(o4);
          break;
        }
        case "br": {
          t4 += n2.br(o4);
          break;
        }
        case "del": {
          t4 += n2.del(o4);
          break;
        }
        case "text": {
          t4 += n2.text(o4);
          break;
        }
        default: {
          let u3 = 'Token with "' + o4.type + '" type was not found.';
          if (this.options.silent) return console.error(u3), "";
          throw new Error(u3);
        }
      }
    }
    return t4;
  }
};
var Z = class {
  options;
  block;
  constructor(e3) {
    this.options = e3 || j3;
  }
  static passThroughHooks = /* @__PURE__ */ new Set(["preprocess", "postprocess", "processAllTokens", "emStrongMask"]);
  static passThroughHooksRespectAsync = /* @__PURE__ */ new Set(["preprocess", "postprocess", "processAllTokens"]);
  preprocess(e3) {
    return e3;
  }
  postprocess(e3) {
    return e3;
  }
  processAllTokens(e3) {
    return e3;
  }
  emStrongMask(e3) {
    return e3;
  }
  provideLexer(e3 = this.block) {
    return e3 ? q3.lex : q3.lexInline;
  }
  provideParser(e3 = this.block) {
    return e3 ? H3.parse : H3.parseInline;
  }
};
var gr = /* @__PURE__ */ new Set(["options", "parser"]);
var kr = /* @__PURE__ */ new Set(["options", "rules", "lexer"]);
var mr = /* @__PURE__ */ new Set(["options", "block"]);
function ne(a7, e3) {
  if (Array.isArray(e3)) for (let n2 = 0; n2 < e3.length; n2++) a7.push(e3[n2]);
  else a7.push(e3);
}
var Pe = class {
  #e = 0;
  defaults = fe();
  options = this.setOptions;
  parse = this.#t(true);
  parseInline = this.#t(false);
  Parser = H3;
  Renderer = K3;
  TextRenderer = Y2;
  Lexer = q3;
  Tokenizer = w4;
  Hooks = Z;
  constructor(...e3) {
    this.use(...e3);
  }
  walkTokens(e3, n2) {
    return this.walkTokensWithExtensions(e3, n2, this.defaults.extensions);
  }
  walkTokensWithExtensions(e3, n2, t4) {
    let s3 = [];
    for (let r3 of e3) switch (ne(s3, n2.call(this, r3)), r3.type) {
      case "table": {
        let i3 = r3;
        for (let o4 of i3.header) ne(s3, this.walkTokensWithExtensions(o4.tokens, n2, t4));
        for (let o4 of i3.rows) for (let u3 of o4) ne(s3, this.walkTokensWithExtensions(u3.tokens, n2, t4));
        break;
      }
      case "list": {
        let i3 = r3;
        ne(s3, this.walkTokensWithExtensions(i3.items, n2, t4));
        break;
      }
      default: {
        let i3 = r3, o4 = t4?.childTokens && Object.hasOwn(t4.childTokens, i3.type) ? t4.childTokens[i3.type] : void 0;
        o4 ? o4.forEach((u3) => {
          if (i3[u3]) {
            let c3 = i3[u3].flat(1 / 0);
            ne(s3, this.walkTokensWithExtensions(c3, n2, t4));
          }
        }) : i3.tokens && ne(s3, this.walkTokensWithExtensions(i3.tokens, n2, t4));
      }
    }
    return s3;
  }
  use(...e3) {
    let n2 = this.defaults.extensions || { renderers: /* @__PURE__ */ Object.create(null), childTokens: /* @__PURE__ */ Object.create(null) };
    return e3.forEach((t4) => {
      let s3 = { ...t4 };
      if (s3.async = this.defaults.async || s3.async || false, t4.extensions && (t4.extensions.forEach((r3) => {
        if (!r3.name) throw new Error("extension name required");
        if ("renderer" in r3 && r3.renderer) {
          let i3 = r3.renderer, o4 = n2.renderers[r3.name];
          o4 ? n2.renderers[r3.name] = function(...u3) {
            let c3 = i3.apply(this, u3);
            return c3 === false && (c3 = o4.apply(this, u3)), c3;
          } : n2.renderers[r3.name] = i3;
        }
        if ("tokenizer" in r3 && r3.tokenizer) {
          if (!r3.level || r3.level !== "block" && r3.level !== "inline") throw new Error("extension level must be 'block' or 'inline'");
          let i3 = n2[r3.level];
          i3 ? i3.unshift(r3.tokenizer) : n2[r3.level] = [r3.tokenizer], r3.start && (r3.level === "block" ? n2.startBlock ? n2.startBlock.push(r3.start) : n2.startBlock = [r3.start] : r3.level === "inline" && (n2.startInline ? n2.startInline.push(r3.start) : n2.startInline = [r3.start]));
        }
        "childTokens" in r3 && r3.childTokens && (n2.childTokens[r3.name] = r3.childTokens);
      }), s3.extensions = n2), t4.renderer) {
        let r3 = this.defaults.renderer || new K3(this.defaults);
        for (let i3 in t4.renderer) {
          if (!(i3 in r3) || i3 in Object.prototype) throw new Error(`renderer '${i3}' does not exist`);
          if (gr.has(i3)) continue;
          let o4 = i3, u3 = t4.renderer[o4];
          if (u3 === void 0) continue;
          let c3 = r3[o4];
          r3[o4] = (...l3) => {
            let h3 = u3.apply(r3, l3);
            return h3 === false && (h3 = c3.apply(r3, l3)), h3 === false ? "" : h3 ?? "";
          };
        }
        s3.renderer = r3;
      }
      if (t4.tokenizer) {
        let r3 = this.defaults.tokenizer || new w4(this.defaults);
        for (let i3 in t4.tokenizer) {
          if (!(i3 in r3) || i3 in Object.prototype) throw new Error(`tokenizer '${i3}' does not exist`);
          if (kr.has(i3)) continue;
          let o4 = i3, u3 = t4.tokenizer[o4];
          if (u3 === void 0) continue;
          let c3 = r3[o4];
          r3[o4] = (...l3) => {
            let h3 = u3.apply(r3, l3);
            return h3 === false && (h3 = c3.apply(r3, l3)), h3;
          };
        }
        s3.tokenizer = r3;
      }
      if (t4.hooks) {
        let r3 = this.defaults.hooks || new Z();
        for (let i3 in t4.hooks) {
          if (!(i3 in r3) || i3 in Object.prototype) throw new Error(`hook '${i3}' does not exist`);
          if (mr.has(i3)) continue;
          let o4 = i3, u3 = t4.hooks[o4];
          if (u3 === void 0) continue;
          let c3 = r3[o4];
          if (Z.passThroughHooks.has(i3)) {
            let l3 = Z.passThroughHooksRespectAsync.has(i3);
            r3[o4] = function(h3) {
              let p3 = (this && typeof this == "object" ? "options" in this && this.options ? this : "lexer" in this ? this.lexer?.options?.hooks : void 0 : void 0) ?? r3;
              if (l3 && p3.options.async) return (async () => {
                let d3 = await u3.call(p3, h3);
                return c3.call(p3, d3);
              })();
              let f4 = u3.call(p3, h3);
              return c3.call(p3, f4);
            };
          } else r3[o4] = function(...l3) {
            let h3 = this && typeof this == "object" && this.options ? this : r3;
            if (h3.options.async) return (async () => {
              let f4 = await u3.apply(h3, l3);
              return f4 === false && (f4 = await c3.apply(h3, l3)), f4;
            })();
            let p3 = u3.apply(h3, l3);
            return p3 === false && (p3 = c3.apply(h3, l3)), p3;
          };
        }
        s3.hooks = r3;
      }
      if (t4.walkTokens) {
        let r3 = this.defaults.walkTokens, i3 = t4.walkTokens;
        s3.walkTokens = function(o4) {
          let u3 = [];
          return ne(u3, i3.call(this, o4)), r3 && ne(u3, r3.call(this, o4)), u3;
        };
      }
      this.defaults = { ...this.defaults, ...s3 };
    }), this;
  }
  setOptions(e3) {
    return this.defaults = { ...this.defaults, ...e3 }, this;
  }
  lexer(e3, n2) {
    return q3.lex(e3, n2 ?? this.defaults);
  }
  parser(e3, n2) {
    return H3.parse(e3, n2 ?? this.defaults);
  }
  #t(e3) {
    return (t4, s3) => {
      let r3 = { ...s3 }, i3 = { ...this.defaults, ...r3 }, o4 = this.#n(!!i3.silent, !!i3.async);
      if (this.defaults.async === true && r3.async === false) return o4(new Error("marked(): The async option was set to true by an extension. Remove async: false from the parse options object to return a Promise."));
      if (typeof t4 > "u" || t4 === null) return o4(new Error("marked(): input parameter is undefined or null"));
      if (typeof t4 != "string") return o4(new Error("marked(): input parameter is of type " + Object.prototype.toString.call(t4) + ", string expected"));
      if (i3.hooks && ((i3.async || this.#e || i3.hooks !== this.defaults.hooks) && Object.getPrototypeOf(i3.hooks) === Z.prototype && (i3.hooks = Object.assign(Object.create(Z.prototype), i3.hooks)), i3.hooks.options = i3, i3.hooks.block = e3), i3.async) return (async () => {
        let c3 = i3.hooks ? await i3.hooks.preprocess(t4) : t4, h3 = await (i3.hooks ? await i3.hooks.provideLexer(e3) : e3 ? q3.lex : q3.lexInline)(c3, i3), p3 = i3.hooks ? await i3.hooks.processAllTokens(h3) : h3;
        i3.walkTokens && await Promise.all(this.walkTokensWithExtensions(p3, i3.walkTokens, i3.extensions));
        let d3 = await (i3.hooks ? await i3.hooks.provideParser(e3) : e3 ? H3.parse : H3.parseInline)(p3, i3);
        return i3.hooks ? await i3.hooks.postprocess(d3) : d3;
      })().catch(o4);
      let u3 = i3.hooks;
      try {
        u3 && (this.#e++, t4 = u3.preprocess(t4));
        let l3 = (i3.hooks ? i3.hooks.provideLexer(e3) : e3 ? q3.lex : q3.lexInline)(t4, i3);
        i3.hooks && (l3 = i3.hooks.processAllTokens(l3)), i3.walkTokens && this.walkTokensWithExtensions(l3, i3.walkTokens, i3.extensions);
        let p3 = (i3.hooks ? i3.hooks.provideParser(e3) : e3 ? H3.parse : H3.parseInline)(l3, i3);
        return i3.hooks && (p3 = i3.hooks.postprocess(p3)), p3;
      } catch (c3) {
        return o4(c3);
      } finally {
        u3 && this.#e--;
      }
    };
  }
  #n(e3, n2) {
    return (t4) => {
      let s3 = t4 instanceof Error ? t4 : new Error(String(t4)), r3 = s3.message + `
Please report this to https://github.com/markedjs/marked.`;
      if (e3) {
        let i3 = "<p>An error occurred:</p><pre>" + D3(r3, true) + "</pre>";
        return n2 ? Promise.resolve(i3) : i3;
      }
      try {
        s3.message = r3;
      } catch {
      }
      if (n2) return Promise.reject(s3);
      throw s3;
    };
  }
};
var ce = new Pe();
function _3(a7, e3) {
  return ce.parse(a7, e3);
}
function xr(a7, e3) {
  return ce.parseInline(a7, e3);
}
_3.options = _3.setOptions = function(a7) {
  return ce.setOptions(a7), _3.defaults = ce.defaults, Ue(_3.defaults), _3;
};
_3.getDefaults = fe;
_3.defaults = j3;
function br(...a7) {
  return ce.use(...a7), _3.defaults = ce.defaults, Ue(_3.defaults), _3;
}
_3.use = br;
_3.walkTokens = function(a7, e3) {
  return ce.walkTokens(a7, e3);
};
_3.parseInline = xr;
_3.Parser = H3;
_3.parser = H3.parse;
_3.Renderer = K3;
_3.TextRenderer = Y2;
_3.Lexer = q3;
_3.lexer = q3.lex;
_3.Tokenizer = w4;
_3.Hooks = Z;
_3.parse = _3;
var cs = _3.options;
var ps = _3.setOptions;
var hs = _3.walkTokens;
var ds = _3.parseInline;
var gs = H3.parse;
var ks = q3.lex;

// ../sdk/react/src/messages/code-block.tsx
function CodeBlock({ code, language: language2 }) {
  const { t: t4, showNotice: showNotice2, runAction: runAction2 } = useUi();
  const copy = async () => {
    await navigator.clipboard.writeText(code);
    showNotice2(t4.copied);
  };
  return /* @__PURE__ */ a3("div", { className: "qr-code", children: [
    /* @__PURE__ */ a3("div", { children: [
      /* @__PURE__ */ a3("small", { children: language2 }),
      /* @__PURE__ */ a3(
        "button",
        {
          className: "qr-plain",
          type: "button",
          "aria-label": t4.copy,
          title: t4.copy,
          onClick: () => void runAction2(copy),
          children: /* @__PURE__ */ a3(Icon, { name: "copy" })
        }
      )
    ] }),
    /* @__PURE__ */ a3("pre", { tabIndex: 0, children: /* @__PURE__ */ a3("code", { children: code }) })
  ] });
}

// ../sdk/react/src/messages/plain-text.tsx
function PlainText({ text, mentions }) {
  return segmentsOf(text, mentions).map(
    (segment, index) => segment.href !== void 0 ? /* @__PURE__ */ a3("a", { href: segment.href, target: "_blank", rel: "noopener noreferrer", children: segment.text }, index) : segment.isMention ? /* @__PURE__ */ a3("mark", { children: segment.text }, index) : segment.text
  );
}

// ../sdk/react/src/messages/markdown.tsx
var DEPTH_MAX = 16;
var TOO_DEEP = /^(?:[ \t]*(?:>|(?:[*+-]|\d+[.)])[ \t])){32}/mu;
var CELLS_MAX = 1e4;
var SAFE_URL = /^(?:https?:\/\/|mailto:)/iu;
var ENTITIES = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", nbsp: " " };
var Markdown = A3(function Markdown2({ text, mentions }) {
  const tokens = parse2(text);
  return tokens ? /* @__PURE__ */ a3("div", { className: "qr-markdown", children: renderAll(tokens, { mentions, depth: 0, isInLink: false }) }) : /* @__PURE__ */ a3(PlainText, { text, mentions });
});
function parse2(text) {
  const cells = text.split(/\n[ \t]*\n/u).reduce((sum, block) => sum + cellsMaxOf(block), 0);
  if (cells > CELLS_MAX || TOO_DEEP.test(text)) {
    return void 0;
  }
  try {
    return q3.lex(text, { gfm: true, breaks: true });
  } catch {
    return void 0;
  }
}
function cellsMaxOf(block) {
  const lines = block.split(/\r|\n/u);
  return lines.length * lines.reduce((columns, line) => Math.max(columns, line.split("|").length), 0);
}
function decode(text) {
  return text.replace(/&(amp|lt|gt|quot|apos|nbsp);/gu, (entity, name) => ENTITIES[name] ?? entity);
}
function renderAll(tokens, scope) {
  const inner = { ...scope, depth: scope.depth + 1 };
  return tokens.map((token, index) => /* @__PURE__ */ a3($, { children: scope.depth > DEPTH_MAX ? token.raw : render(token, inner) }, index));
}
function render(token, scope) {
  switch (token.type) {
    case "space":
    case "def":
      return null;
    case "text":
      if (token.tokens) {
        return renderAll(token.tokens, scope);
      }
      return scope.isInLink ? decode(token.text) : /* @__PURE__ */ a3(PlainText, { text: decode(token.text), mentions: scope.mentions });
    case "escape":
      return token.text;
    case "paragraph":
      return /* @__PURE__ */ a3("p", { children: renderAll(token.tokens, scope) });
    case "heading":
      return /* @__PURE__ */ a3("p", { className: "qr-heading", children: renderAll(token.tokens, scope) });
    case "blockquote":
    case "strong":
    case "em":
    case "del":
      return /* @__PURE__ */ a3(token.type, { children: renderAll(token.tokens, scope) });
    case "br":
    case "hr":
      return /* @__PURE__ */ a3(token.type, {});
    case "codespan":
      return /* @__PURE__ */ a3("code", { children: token.text });
    case "code":
      return /* @__PURE__ */ a3(CodeBlock, { code: token.text, language: token.lang });
    case "list":
      return token.ordered ? /* @__PURE__ */ a3("ol", { start: Number(token.start), children: renderAll(token.items, scope) }) : /* @__PURE__ */ a3("ul", { children: renderAll(token.items, scope) });
    case "list_item":
      return /* @__PURE__ */ a3("li", { children: renderAll(token.tokens, scope) });
    case "checkbox":
      return token.checked ? "☑ " : "☐ ";
    case "table":
      return renderTable(token, scope);
    case "link":
      return renderLink(token.href, renderAll(token.tokens, { ...scope, isInLink: true }), scope);
    case "image":
      return renderLink(token.href, token.text || token.href, scope);
    case "html":
      return /* @__PURE__ */ a3("span", { className: "qr-source", children: token.raw });
  }
}
function renderLink(url, content, { isInLink }) {
  const href = decode(url);
  return SAFE_URL.test(href) && !isInLink ? /* @__PURE__ */ a3("a", { href, title: href, target: "_blank", rel: "noopener noreferrer", children: content }) : content;
}
function renderTable({ header, rows }, scope) {
  const renderRow = (cells, Cell) => cells.map(({ tokens, align }, index) => /* @__PURE__ */ a3(Cell, { style: { textAlign: align ?? void 0 }, children: renderAll(tokens, scope) }, index));
  return /* @__PURE__ */ a3("div", { className: "qr-table", tabIndex: 0, children: /* @__PURE__ */ a3("table", { children: [
    /* @__PURE__ */ a3("thead", { children: /* @__PURE__ */ a3("tr", { children: renderRow(header, "th") }) }),
    /* @__PURE__ */ a3("tbody", { children: rows.map((cells, index) => /* @__PURE__ */ a3("tr", { children: renderRow(cells, "td") }, index)) })
  ] }) });
}

// ../sdk/react/src/messages/message-text.tsx
var FOLD_CHARACTERS = 2e3;
var FOLD_LINES = 30;
function MessageText({ message }) {
  const { chat: chat2, t: t4, fullTimeOf: fullTimeOf2 } = useUi();
  const { text = "", mentions, streaming = false } = message;
  const [isExpanded, setIsExpanded] = s2(streaming);
  if (text === "") {
    return null;
  }
  const isLong = !streaming && (text.length > FOLD_CHARACTERS || text.split("\n").length > FOLD_LINES);
  const isFolded = isLong && !isExpanded;
  const classes = [
    "qr-text",
    isOnlyEmoji(text) && "is-large",
    isFolded && "is-folded",
    mentionsUser(message, chat2.me?.user) && "mentions-me"
  ];
  const editedAt = "edited_at" in message ? message.edited_at : void 0;
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3(
      "div",
      {
        className: classes.filter(Boolean).join(" "),
        onFocus: ({ target }) => {
          setIsExpanded(isExpanded || target.matches(":focus-visible"));
        },
        children: [
          message.attributes?.format === "markdown" ? /* @__PURE__ */ a3(Markdown, { text, mentions }) : /* @__PURE__ */ a3(PlainText, { text, mentions }),
          editedAt !== void 0 && /* @__PURE__ */ a3("small", { title: fullTimeOf2(editedAt), children: [
            " (",
            t4.edited,
            ")"
          ] })
        ]
      }
    ),
    isLong && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-link qr-fold",
        type: "button",
        "aria-expanded": isExpanded,
        onClick: () => {
          setIsExpanded(!isExpanded);
        },
        children: isExpanded ? t4.showLess : t4.showAll
      }
    )
  ] });
}

// ../sdk/react/src/messages/stream-status.tsx
function StreamStatus({ room, message, repliedTo }) {
  const { chat: chat2, t: t4, canModerate: canModerate2, runAction: runAction2 } = useUi();
  if (!message.streaming) {
    return message.interrupted && /* @__PURE__ */ a3("small", { className: "qr-problem", children: t4.interrupted });
  }
  const hasAsked = repliedTo === void 0 || repliedTo.sender === chat2.me?.user;
  const mayStop = message.sender_id === chat2.me?.id || canModerate2(room) || hasAsked && room.maySend;
  return /* @__PURE__ */ a3("p", { className: "qr-streaming", children: [
    /* @__PURE__ */ a3("span", { role: "img", "aria-label": t4.writing }),
    mayStop && /* @__PURE__ */ a3("button", { type: "button", onClick: () => void runAction2(() => room.stop(message.seq)), children: [
      /* @__PURE__ */ a3(Icon, { name: "stop" }),
      " ",
      t4.stop
    ] })
  ] });
}

// ../sdk/react/src/messages/message.tsx
function Message(properties) {
  const { t: t4, state, components, errorText: errorText3, timeOf: timeOf3, fullTimeOf: fullTimeOf2, runAction: runAction2 } = useUi();
  const { room, message, name, isEditing, isGrouped, readers } = properties;
  const {
    MessageText: Text = MessageText,
    MessageFiles: Files2 = MessageFiles,
    MessageActions: Actions = MessageActions
  } = components;
  const isSystem = message.kind === "system";
  const isStored = message.state === "sent";
  const isRedacted = isStored && message.redacted_at !== void 0;
  return /* @__PURE__ */ a3("article", { children: [
    isGrouped || isSystem ? /* @__PURE__ */ a3("time", { dateTime: message.sent_at, title: fullTimeOf2(message.sent_at), children: timeOf3(message.sent_at) }) : /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3(UserAvatar, { user: properties.senderId, fallback: name }),
      /* @__PURE__ */ a3("header", { children: [
        /* @__PURE__ */ a3("strong", { title: `@${message.sender}`, children: name }),
        " ",
        properties.person?.bot && /* @__PURE__ */ a3("small", { className: "qr-bot", children: t4.bot }),
        /* @__PURE__ */ a3("time", { dateTime: message.sent_at, title: fullTimeOf2(message.sent_at), children: timeOf3(message.sent_at) })
      ] })
    ] }),
    properties.repliedTo && /* @__PURE__ */ a3(RepliedTo, { message: properties.repliedTo }),
    isStored && isEditing ? /* @__PURE__ */ a3(
      Editor,
      {
        text: message.text ?? "",
        save: (text) => runAction2(() => room.edit(message.seq, text)),
        close: () => {
          state.edit(room, void 0);
        }
      }
    ) : isRedacted ? /* @__PURE__ */ a3("p", { className: "qr-text is-redacted", children: t4.removed }) : /* @__PURE__ */ a3(Text, { message }),
    isStored && !isRedacted && /* @__PURE__ */ a3(StreamStatus, { room, message, repliedTo: properties.repliedTo }),
    message.files && /* @__PURE__ */ a3(Files2, { files: message.files }),
    message.state === "pending" && /* @__PURE__ */ a3("span", { className: "qr-pending", role: "img", "aria-label": t4.sending }),
    message.state === "failed" && /* @__PURE__ */ a3("p", { className: "qr-problem", role: "alert", children: [
      t4.notSent,
      " ",
      errorText3(message.error),
      " ",
      /* @__PURE__ */ a3(
        "button",
        {
          className: "qr-link",
          type: "button",
          onClick: () => {
            message.retry();
          },
          children: t4.retry
        }
      ),
      " ",
      /* @__PURE__ */ a3(
        "button",
        {
          className: "qr-link",
          type: "button",
          onClick: () => {
            message.discard();
          },
          children: t4.discard
        }
      )
    ] }),
    isStored && message.reactions.length > 0 && /* @__PURE__ */ a3(Reactions, { room, message }),
    isStored && message.thread === void 0 && message.replies > 0 && /* @__PURE__ */ a3(Link, { className: "qr-replies", to: { room: room.name, side: message.seq }, children: [
      /* @__PURE__ */ a3(Icon, { name: "thread" }),
      " ",
      t4.replies(message.replies),
      properties.unreadThread && /* @__PURE__ */ a3(ThreadBadges, { ...properties.unreadThread })
    ] }),
    readers !== void 0 && /* @__PURE__ */ a3(Readers, { users: readers.split("/") }),
    isStored && !isRedacted && !isSystem && !isEditing && properties.isActive && /* @__PURE__ */ a3(Actions, { room, message })
  ] });
}
function RepliedTo({ message }) {
  const { t: t4, nameOf: nameOf2, summaryOf: summaryOf2 } = useUi();
  const name = nameOf2(message.state === "sent" ? message.sender_id : void 0, message.sender);
  return /* @__PURE__ */ a3("small", { className: "qr-replied-to", children: [
    t4.answerTo(name),
    ": ",
    summaryOf2(message) || t4.removed
  ] });
}
var AVATARS_MAX = 5;
function Readers({ users }) {
  const { t: t4, nameOf: nameOf2 } = useUi();
  const label = t4.readBy(users.map((user) => nameOf2(user, user)).join(", "));
  return /* @__PURE__ */ a3("span", { className: "qr-readers", role: "img", "aria-label": label, title: label, children: [
    users.slice(0, AVATARS_MAX).map((user) => /* @__PURE__ */ a3(UserAvatar, { user, fallback: user }, user)),
    users.length > AVATARS_MAX && `+${users.length - AVATARS_MAX}`
  ] });
}

// ../sdk/react/src/messages/message-row.tsx
var MessageRow = A3(function MessageRow2({ isTabStop, isTarget, ...properties }) {
  const { t: t4, components, dayOf: dayOf2 } = useUi();
  const { message, isGrouped } = properties;
  const View = components.Message ?? Message;
  const [isHovered, setIsHovered] = s2(false);
  const [hasFocus, setHasFocus] = s2(false);
  const item = _2(null);
  y2(() => {
    setHasFocus((has) => has && item.current?.matches(":focus-within") === true);
  }, [properties.isEditing]);
  const classes = {
    "qr-message": true,
    "is-grouped": isGrouped,
    "is-first-new": properties.isFirstNew,
    "is-target": isTarget,
    "is-system": message.kind === "system",
    "is-mine": properties.isMine,
    [`is-${message.state}`]: true
  };
  return /* @__PURE__ */ a3(
    "li",
    {
      ref: item,
      className: Object.entries(classes).flatMap(([name, is]) => is ? name : []).join(" "),
      "data-key": message.key,
      "data-seq": message.seq,
      "data-item": true,
      "aria-busy": message.streaming,
      tabIndex: isTabStop ? 0 : -1,
      onPointerOver: () => {
        setIsHovered(!isTouchDevice());
      },
      onPointerLeave: () => {
        setIsHovered(false);
      },
      onFocus: ({ target, currentTarget }) => {
        const isByKeyboard = target.matches(":focus-visible");
        setHasFocus((has) => isByKeyboard || isTouchDevice() && (has || target === currentTarget));
      },
      onBlur: ({ currentTarget, relatedTarget }) => {
        setHasFocus((has) => has && relatedTarget instanceof Node && currentTarget.contains(relatedTarget));
      },
      children: [
        properties.isNewDay && /* @__PURE__ */ a3("h2", { className: "qr-day", children: dayOf2(message.sent_at) }),
        properties.isFirstNew && /* @__PURE__ */ a3("h2", { className: "qr-new", children: t4.newMessages }),
        /* @__PURE__ */ a3(View, { ...properties, isActive: isHovered || hasFocus })
      ]
    }
  );
});

// ../sdk/react/src/messages/rows.ts
var GROUP_MS = 5 * 6e4;
function rowsOf(messages, me2, readTo) {
  let before;
  let hasMarked = readTo === void 0;
  return messages.map((message) => {
    const at2 = new Date(message.sent_at);
    const senderId = message.state === "sent" ? message.sender_id : me2;
    const isNewDay = before?.at.toDateString() !== at2.toDateString();
    const isFirstNew = !hasMarked && message.state === "sent" && message.seq > (readTo ?? 0) && senderId !== me2;
    hasMarked ||= isFirstNew;
    const isGrouped = before !== void 0 && !isNewDay && !isFirstNew && before.senderId === senderId && before.message.kind !== "system" && at2.getTime() - before.at.getTime() < GROUP_MS;
    before = { at: at2, senderId, message };
    return { message, senderId, isNewDay, isFirstNew, isGrouped };
  });
}

// ../sdk/react/src/messages/message-list.tsx
var PRELOAD_PX = 800;
var NEAR_END_PX = 40;
var UNREAD_MAX = 40;
var READERS_MAX = 100;
function MessageList({ room, thread, at: at2 }) {
  const source = thread === void 0 ? void 0 : room.thread(thread);
  return /* @__PURE__ */ a3(List, { room, thread: source, at: at2 }, `${room.summary.id}/${thread}`);
}
function List({ room, thread, at: at2 }) {
  const { chat: chat2, t: t4, state, nameOf: nameOf2, showNotice: showNotice2 } = useUi();
  useStore(chat2);
  useStore(room);
  useStore(thread);
  useStore(state.editing);
  const box = _2(null);
  const list = _2(null);
  const anchor = _2("end");
  const lastOwn = _2(void 0);
  const [isAnchored, setIsAnchored] = s2(false);
  const [isScrolledUp, setIsScrolledUp] = s2(false);
  const [hasLoaded, setHasLoaded] = s2(false);
  const [jumps, setJumps] = s2(0);
  const shownJumps = _2(0);
  const [hasFailed, setHasFailed] = s2(false);
  const [readTo, setReadTo] = s2(thread || room.unread === 0 ? void 0 : room.summary.read);
  const [loadedAt, setLoadedAt] = s2(void 0);
  const shownAt = _2(void 0);
  const isJumpPending = () => at2 !== void 0 && shownAt.current !== at2;
  const hadRead = _2(!thread && room.unread === 0);
  const unreadThreads = thread ? void 0 : room.unreadThreadList;
  useStore(unreadThreads);
  const source = thread ?? room;
  const { messages, hasOlder, hasNewer, isLoading, unread } = source;
  const isOnline = chat2.status === "online";
  const me2 = chat2.me?.id ?? -1;
  const load = (work) => {
    setHasFailed(false);
    work().then(
      () => {
        setHasLoaded(true);
      },
      () => {
        setHasFailed(true);
      }
    );
  };
  const showThreadDivider = () => {
    if (thread && thread.unread > 0) {
      setReadTo(thread.read);
    }
  };
  const loadFirst = () => {
    if (at2 !== void 0 && isJumpPending()) {
      load(async () => {
        if (thread || !messages.some(({ seq }) => seq === at2)) {
          await source.load({ around: at2 });
        }
        showThreadDivider();
        setLoadedAt(at2);
      });
    } else if (thread) {
      load(async () => {
        await thread.load({ around: "unread" });
        showThreadDivider();
      });
    } else if (!messages.some(({ state: state2 }) => state2 === "sent") || hasNewer && !isAnchored) {
      const around = Math.max(room.summary.read, 1);
      load(async () => {
        await room.load(room.unread > 0 && room.summary.last_seq - around > UNREAD_MAX ? { around } : {});
        setIsAnchored(false);
      });
    }
    unreadThreads?.load().catch(() => void 0);
    if (!thread && room.summary.member_count <= READERS_MAX) {
      room.loadReceipts().catch(() => void 0);
    }
  };
  y2(() => {
    shownAt.current = void 0;
    setLoadedAt(void 0);
    loadFirst();
  }, [room, thread, at2]);
  const updateView = () => {
    const [outer, items] = [box.current, list.current?.children];
    if (!outer?.clientHeight || !items || !isAnchored || isJumpPending()) {
      return;
    }
    const { scrollTop, clientHeight, scrollHeight } = outer;
    const below = scrollHeight - scrollTop - clientHeight;
    const isAtEnd = below < NEAR_END_PX && !hasNewer;
    const inView = [...items].filter(
      (item) => item instanceof HTMLElement && item.offsetTop + item.offsetHeight > scrollTop && item.offsetTop < scrollTop + clientHeight
    );
    const [first] = inView;
    anchor.current = isAtEnd || !first ? "end" : { key: first.dataset.key ?? "", top: first.offsetTop - scrollTop };
    setIsScrolledUp(!isAtEnd);
    if (!isLoading && !hasFailed) {
      if (scrollTop < PRELOAD_PX && hasOlder) {
        load(() => source.loadOlder());
      } else if (below < PRELOAD_PX && hasNewer) {
        load(() => source.loadNewer());
      }
    }
    if (document.visibilityState === "visible" && document.hasFocus()) {
      const seen = isAtEnd ? void 0 : Number(inView.at(-1)?.dataset.seq ?? 0);
      if (thread) {
        thread.markRead(seen).catch(() => void 0);
      } else {
        room.markRead(seen);
      }
    }
  };
  const restoreScroll = () => {
    const [outer, saved] = [box.current, anchor.current];
    if (outer && saved === "end") {
      outer.scrollTop = outer.scrollHeight;
    } else if (outer && saved !== "end") {
      const item = list.current?.querySelector(`[data-key="${CSS.escape(saved.key)}"]`);
      outer.scrollTop = item ? item.offsetTop - saved.top : outer.scrollTop;
    }
  };
  d2(() => {
    const last = messages.at(-1);
    if (last?.state === "pending" && last.key !== lastOwn.current) {
      lastOwn.current = last.key;
      anchor.current = "end";
      setReadTo(void 0);
    }
    if (!isAnchored && !isLoading && (hasLoaded || !thread && messages.length > 0)) {
      const firstNew = list.current?.querySelector(".is-first-new");
      anchor.current = firstNew?.dataset.key === void 0 ? "end" : { key: firstNew.dataset.key, top: NEAR_END_PX };
      setIsAnchored(true);
    }
    if (shownJumps.current !== jumps) {
      shownJumps.current = jumps;
      anchor.current = "end";
    }
    if (isJumpPending() && loadedAt === at2) {
      shownAt.current = at2;
      const target = list.current?.querySelector(".is-target");
      if (target) {
        anchor.current = { key: target.dataset.key ?? "", top: (box.current?.clientHeight ?? 0) / 3 };
        target.focus({ preventScroll: true });
      } else {
        showNotice2(t4.messageGone);
      }
    }
    restoreScroll();
    if (unread === 0) {
      hadRead.current = !thread || isAnchored;
    } else if (hadRead.current && (anchor.current !== "end" || !document.hasFocus())) {
      hadRead.current = false;
      setReadTo(thread ? thread.read : room.summary.read);
    }
    updateView();
  });
  y2(() => {
    if (isOnline && hasFailed) {
      setHasFailed(false);
      loadFirst();
    }
  }, [isOnline, room, thread]);
  const latestUpdateView = _2(updateView);
  latestUpdateView.current = updateView;
  y2(() => {
    const onVisible = () => {
      latestUpdateView.current();
    };
    const sizes = new ResizeObserver(restoreScroll);
    for (const element of [box.current, list.current]) {
      if (element) {
        sizes.observe(element);
      }
    }
    addEventListener("focus", onVisible);
    document.addEventListener("visibilitychange", onVisible);
    return () => {
      if (source.messages.some(({ seq }) => seq === state.editing.value?.seq)) {
        state.edit(room, void 0);
      }
      sizes.disconnect();
      removeEventListener("focus", onVisible);
      document.removeEventListener("visibilitychange", onVisible);
    };
  }, []);
  const toNewest = () => {
    if (hasNewer) {
      load(async () => {
        await (thread ? thread.load({ around: "newest" }) : room.load());
        setJumps((count) => count + 1);
      });
      return;
    }
    anchor.current = "end";
    restoreScroll();
    updateView();
  };
  const isEmptyThread = thread && hasLoaded && messages.length === 0;
  const isAtBeginning = !thread && !hasOlder && (isAnchored || hasLoaded);
  const hasOnlyReplies = messages.length === 0 && room.summary.last_message?.thread !== void 0;
  const roomBeginning = hasOnlyReplies ? /* @__PURE__ */ a3(Link, { className: "qr-link", to: { room: room.name, side: "threads" }, children: t4.onlyReplies }) : t4.beginning;
  const beginning = isEmptyThread ? t4.noReplies : isAtBeginning ? roomBeginning : "";
  const threadsBySeq = new Map(unreadThreads?.threads?.map((one) => [one.message.seq, one]));
  const unreadText = thread ? t4.unreadReplies(unread) : t4.unread(unread);
  const editing = state.editing.value;
  const rows = rowsOf(messages, me2, readTo);
  const readers = thread ? void 0 : readersOf(messages, room, chat2.me?.user);
  const repliedTo = ({ reply_to }) => reply_to === void 0 ? void 0 : messages.find(({ seq }) => seq === reply_to);
  return /* @__PURE__ */ a3("div", { className: "quorate qr-messages", children: [
    /* @__PURE__ */ a3("div", { className: "qr-scroll-area", ref: box, onScroll: updateView, children: [
      /* @__PURE__ */ a3("p", { className: "qr-hint", role: "status", children: [
        hasFailed ? t4.loadFailed : isLoading ? t4.loading : beginning,
        hasFailed && /* @__PURE__ */ a3(
          "button",
          {
            className: "qr-link",
            type: "button",
            onClick: () => {
              setHasFailed(false);
              loadFirst();
            },
            children: t4.retry
          }
        )
      ] }),
      /* @__PURE__ */ a3("ol", { ref: list, "aria-label": t4.conversation, onKeyDown: moveFocus, onFocus: updateTabStop, children: rows.map((row, index) => /* @__PURE__ */ a3(
        MessageRow,
        {
          ...row,
          room,
          isTabStop: index === rows.length - 1,
          isMine: row.senderId === me2,
          role: room.summary.role,
          name: nameOf2(row.senderId, row.message.sender),
          person: row.senderId === void 0 ? void 0 : chat2.person(row.senderId),
          isTarget: at2 !== void 0 && row.message.seq === at2,
          isEditing: editing?.room === room && editing.seq === row.message.seq,
          readers: readers?.get(row.message.key),
          unreadThread: threadsBySeq.get(row.message.seq ?? 0),
          repliedTo: repliedTo(row.message)
        },
        row.message.key
      )) })
    ] }),
    isScrolledUp && isAnchored && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-to-newest",
        type: "button",
        "aria-label": unread > 0 ? `${unreadText}: ${t4.toNewest}` : t4.toNewest,
        title: t4.toNewest,
        onClick: toNewest,
        children: [
          unread > 0 && /* @__PURE__ */ a3("span", { children: unreadText }),
          /* @__PURE__ */ a3(Icon, { name: "down" })
        ]
      }
    )
  ] });
}
function readersOf(messages, room, me2) {
  const readers = /* @__PURE__ */ new Map();
  for (const [user, { read }] of room.receipts) {
    const last = messages.findLast((message) => message.state === "sent" && message.seq <= read);
    if (last && user !== me2 && user !== last.sender) {
      readers.set(last.key, [readers.get(last.key), user].filter((one) => one !== void 0).join("/"));
    }
  }
  return readers;
}

// ../sdk/react/src/messages/thread.tsx
function isExpired({ sender, sender_id }) {
  return sender === "(erased)" && sender_id === void 0;
}
function Thread2({ room, seq, at: at2, onClose, members }) {
  const { chat: chat2, t: t4, components, nameOf: nameOf2, shortTimeOf, showNotice: showNotice2, runAction: runAction2 } = useUi();
  const {
    MessageText: Text = MessageText,
    MessageFiles: Files2 = MessageFiles,
    Composer: Field = Composer
  } = components;
  const thread = room.thread(seq);
  useStore(chat2);
  useStore(thread);
  const { root, isFollowing } = thread;
  const follow = async (wanted) => {
    await thread.follow(wanted);
    if (thread.isFollowing === void 0) {
      showNotice2(wanted ? t4.followed : t4.unfollowed);
    }
  };
  const actions = [true, false].filter((wanted) => root && wanted !== isFollowing).map((wanted) => /* @__PURE__ */ a3(
    "button",
    {
      type: "button",
      className: "qr-link",
      onClick: () => void runAction2(() => follow(wanted)),
      children: wanted ? t4.follow : t4.unfollow
    },
    String(wanted)
  ));
  return /* @__PURE__ */ a3(SidePanel, { room, title: t4.thread, action: actions, onClose, children: [
    root && isExpired(root) && /* @__PURE__ */ a3("blockquote", { className: "qr-thread-root is-expired", children: t4.rootExpired }),
    root && !isExpired(root) && /* @__PURE__ */ a3("blockquote", { className: "qr-thread-root", children: [
      /* @__PURE__ */ a3(UserAvatar, { user: root.sender_id, fallback: root.sender }),
      /* @__PURE__ */ a3("p", { children: [
        /* @__PURE__ */ a3("strong", { children: nameOf2(root.sender_id, root.sender) }),
        " ",
        /* @__PURE__ */ a3("time", { dateTime: root.sent_at, children: shortTimeOf(root.sent_at) })
      ] }),
      root.redacted_at === void 0 ? /* @__PURE__ */ a3(Text, { message: root }) : /* @__PURE__ */ a3("p", { className: "qr-text", children: t4.removed }),
      root.files && /* @__PURE__ */ a3(Files2, { files: root.files })
    ] }),
    /* @__PURE__ */ a3(MessageList, { room, thread: seq, at: at2 }),
    /* @__PURE__ */ a3(Field, { room, thread: seq, members, autoFocus: true })
  ] });
}

// ../sdk/react/src/messages/thread-list.tsx
var LIST_PAGE = 50;
function ThreadList2({ room }) {
  const { t: t4, errorText: errorText3, runAction: runAction2 } = useUi();
  const { threadList, unreadThreadList } = room;
  useStore(threadList);
  useStore(unreadThreadList);
  const [pages, setPages] = s2(1);
  const [problem, setProblem] = s2("");
  const [isMarking, setIsMarking] = s2(false);
  const unread = unreadThreadList.threads ?? [];
  const count = (pages + Math.ceil(unread.length / LIST_PAGE)) * LIST_PAGE;
  y2(() => {
    setProblem("");
    Promise.all([threadList.load(count), unreadThreadList.load()]).catch((error) => {
      setProblem(errorText3(error));
    });
  }, [room, count]);
  const unreadSeqs = new Set(unread.map(({ message }) => message.seq));
  const others = threadList.threads?.filter(({ message }) => !unreadSeqs.has(message.seq));
  const markAll = async () => {
    setIsMarking(true);
    await runAction2(() => unreadThreadList.markRead());
    setIsMarking(false);
  };
  const action = unread.length > 0 && /* @__PURE__ */ a3("button", { type: "button", className: "qr-link", disabled: isMarking, onClick: () => void markAll(), children: t4.markAllRead });
  return /* @__PURE__ */ a3(SidePanel, { room, title: t4.threads, action, children: /* @__PURE__ */ a3("div", { className: "qr-scroll-area", children: [
    /* @__PURE__ */ a3("ul", { className: "qr-threads", children: [...unread, ...others ?? []].map((thread) => /* @__PURE__ */ a3(
      ThreadLink,
      {
        room,
        thread,
        isUnread: unreadSeqs.has(thread.message.seq)
      },
      thread.message.seq
    )) }),
    /* @__PURE__ */ a3("p", { className: "qr-hint", children: [
      problem || (!others ? t4.loading : others.length + unread.length === 0 ? t4.noThreads : ""),
      threadList.hasMore && threadList.isFull && t4.olderThreads
    ] }),
    threadList.hasMore && !threadList.isFull && /* @__PURE__ */ a3("p", { className: "qr-hint", children: /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          setPages(pages + 1);
        },
        children: t4.moreResults
      }
    ) })
  ] }) });
}
function ThreadLink({ room, thread, isUnread }) {
  const { t: t4, nameOf: nameOf2, summaryOf: summaryOf2 } = useUi();
  const { message, replies } = thread;
  return /* @__PURE__ */ a3("li", { children: /* @__PURE__ */ a3(Link, { className: "qr-thread-link", to: { room: room.name, side: message.seq }, children: [
    isExpired(message) ? /* @__PURE__ */ a3("span", { className: "qr-last", children: t4.rootExpired }) : /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3(UserAvatar, { user: message.sender_id, fallback: message.sender }),
      /* @__PURE__ */ a3("strong", { children: nameOf2(message.sender_id, message.sender) }),
      /* @__PURE__ */ a3("span", { className: "qr-last", children: message.redacted_at === void 0 ? summaryOf2(message) : t4.removed })
    ] }),
    /* @__PURE__ */ a3("small", { children: t4.replies(replies) }),
    isUnread && /* @__PURE__ */ a3(ThreadBadges, { ...thread })
  ] }) });
}

// ../sdk/react/src/rooms/room-link.tsx
function RoomLink({ room, isOpen = false, isTabStop = true }) {
  const ui2 = useUi();
  const { t: t4, titleOf: titleOf2, fullTimeOf: fullTimeOf2, shortTimeOf } = ui2;
  const { last_message: last, muted = false } = room.summary;
  const isNew = room.unread + room.threadUnread > 0 && !muted;
  const mentions = Math.max(room.mentions, room.threadMentions);
  return /* @__PURE__ */ a3(
    Link,
    {
      className: isNew ? "qr-room is-new" : "qr-room",
      to: { room: room.name },
      "aria-current": isOpen ? "page" : void 0,
      tabIndex: isTabStop ? 0 : -1,
      "data-item": true,
      children: [
        /* @__PURE__ */ a3(RoomAvatar, { room }),
        /* @__PURE__ */ a3("span", { className: "qr-title", children: titleOf2(room) }),
        last && /* @__PURE__ */ a3("time", { dateTime: last.sent_at, title: fullTimeOf2(last.sent_at), children: shortTimeOf(last.sent_at) }),
        /* @__PURE__ */ a3("span", { className: "qr-last", children: lastMessagePreview(room, ui2) }),
        /* @__PURE__ */ a3("span", { className: "qr-badges", children: [
          muted && /* @__PURE__ */ a3("span", { role: "img", "aria-label": t4.muted, children: /* @__PURE__ */ a3(Icon, { name: "muted" }) }),
          mentions > 0 && /* @__PURE__ */ a3("span", { className: "qr-badge is-mention", role: "img", "aria-label": t4.mentions(mentions), children: "@" }),
          room.threadUnread > 0 && /* @__PURE__ */ a3("span", { role: "img", "aria-label": t4.unreadReplies(room.threadUnread), children: /* @__PURE__ */ a3(Icon, { name: "thread" }) }),
          room.unread > 0 && /* @__PURE__ */ a3("span", { className: "qr-badge", role: "img", "aria-label": t4.unread(room.unread), children: room.unread > 99 ? "99+" : room.unread })
        ] })
      ]
    }
  );
}
function lastMessagePreview(room, { chat: chat2, t: t4, nameOf: nameOf2, summaryOf: summaryOf2 }) {
  const last = room.summary.last_message;
  if (!last) {
    return "";
  }
  const text = last.redacted_at === void 0 ? summaryOf2(last) : t4.removed;
  const isMine = last.sender_id === chat2.me?.id;
  const who = isMine ? t4.you : nameOf2(last.sender_id, last.sender);
  return room.peer !== void 0 && !isMine ? text : `${who}: ${text}`;
}

// ../sdk/react/src/rooms/room-list.tsx
var SHOWN_MAX = 60;
function Rooms2({ open: open2 }) {
  const { chat: chat2, t: t4, state, components } = useUi();
  const View = components.RoomLink ?? RoomLink;
  const [max, setMax] = s2(SHOWN_MAX);
  const { rooms } = chat2;
  const shown = rooms.slice(0, max);
  const stop = shown.some(({ name }) => name === open2) ? open2 : rooms[0]?.name;
  const others = shown.flatMap(({ peer }) => peer ?? []);
  y2(() => {
    if (others.length > 0) {
      state.watchPresence(others);
    }
  }, [state, others.join("/")]);
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3("ul", { onKeyDown: moveFocus, onFocus: updateTabStop, children: shown.map((room) => /* @__PURE__ */ a3("li", { children: /* @__PURE__ */ a3(View, { room, isOpen: room.name === open2, isTabStop: room.name === stop }) }, room.name)) }),
    rooms.length > max && /* @__PURE__ */ a3(
      "button",
      {
        className: "qr-link",
        type: "button",
        onClick: () => {
          setMax(max + SHOWN_MAX);
        },
        children: t4.moreRooms(Math.min(rooms.length - max, SHOWN_MAX))
      }
    )
  ] });
}

// ../sdk/react/src/texts/en.ts
var en2 = {
  signedOut: "You are signed out.",
  rooms: "Rooms",
  moreRooms: (count) => `Show ${count} more`,
  unread: (count) => count === 1 ? "1 unread message" : `${count} unread messages`,
  mentions: (count) => count === 1 ? "1 mention of you" : `${count} mentions of you`,
  unreadReplies: (count) => count === 1 ? "1 unread reply" : `${count} unread replies`,
  muted: "Muted",
  you: "You",
  cancel: "Cancel",
  conversation: "Conversation",
  back: "Back",
  close: "Close",
  today: "Today",
  yesterday: "Yesterday",
  newMessages: "New",
  toNewest: "To the newest message",
  loading: "Loading …",
  loadFailed: "The messages could not be loaded.",
  retry: "Try again",
  beginning: "This is where the room begins.",
  messageTo: (room) => `Message to ${room}`,
  messageToPerson: (name) => `Message to ${name}`,
  replyHere: "Reply in the thread",
  send: "Send",
  sending: "Sending",
  notSent: "Not sent.",
  discard: "Discard",
  edited: "edited",
  edit: "Edit",
  save: "Save",
  editMessage: "Edit the message",
  remove: "Delete",
  removed: "This message was deleted.",
  removeQuestion: "Delete this message for everybody?",
  react: "Add a reaction",
  reaction: (key, count) => `${key}, ${count}`,
  reply: "Reply in a thread",
  replies: (count) => count === 1 ? "1 reply" : `${count} replies`,
  answerTo: (name) => `In reply to ${name}`,
  thread: "Thread",
  threads: "Threads",
  follow: "Follow",
  unfollow: "Unfollow",
  noThreads: "No threads yet. Answer a message in a thread to begin one.",
  followed: "You follow this thread.",
  unfollowed: "You do not follow this thread.",
  markAllRead: "Mark all as read",
  olderThreads: "Use the search to find older threads.",
  rootExpired: "The first message is no longer kept.",
  onlyReplies: "Only replies in threads are left.",
  noReplies: "No replies yet.",
  typing: (names) => names.length === 1 ? `${names[0]} is typing …` : names.length === 2 ? `${names[0]} and ${names[1]} are typing …` : "Several people are typing …",
  readBy: (names) => `Read by ${names}`,
  everyoneHere: "everybody in this room",
  actions: "Actions for the message",
  peopleHere: "People",
  online: "online",
  away: "away",
  offline: "offline",
  unreachable: "No server answers at the moment. Messages that you write are sent when one does.",
  reachable: "Connected again.",
  quotaUsed: "You have reached your limit for that. Try again later.",
  tooManyGuesses: (when) => `Too many wrong codes. Try again ${when}, or use a recovery code.`,
  slowMode: (inTime2) => `This room is in slow mode. You can send again ${inTime2}.`,
  readOnly: "Only owners and moderators can write in this room.",
  checkRefused: (reason) => `The message was refused. ${reason}`,
  checkFailed: "The message could not be checked. Try again later.",
  suspended: (reason, inTime2) => `Your account is suspended. ${inTime2 === void 0 ? "" : `The suspension ends ${inTime2}. `}Reason: ${reason}`,
  errors: {
    unreachable: "No server answers.",
    rate_limited: "That was too fast. Wait a moment.",
    overloaded: "The servers are busy. Wait a moment.",
    disk_full: "The servers have no room for more.",
    forbidden: "You may not do that.",
    not_a_member: "You are not in this room.",
    banned: "You were banned from this room.",
    not_found: "That does not exist (any more).",
    already_exists: "That exists already.",
    too_large: "That is too long.",
    unauthenticated: "Your session has ended."
  },
  failed: (detail) => `That did not work: ${detail}`,
  moreResults: "Show more",
  messageGone: "This message is no longer there.",
  attach: "Attach files",
  attached: "Attached files",
  dropHere: "Drop files to attach them",
  detach: (name) => `Remove ${name}`,
  uploading: (name) => `Uploading ${name}`,
  sentAfterUpload: "The message is sent when the files are uploaded.",
  uploadsFailed: "Try the failed files again, or remove them.",
  tooManyFiles: (max) => `A message can have up to ${max} files.`,
  fileTooLarge: "This file is larger than the server permits.",
  fileQuota: "You have no room for more files.",
  fileUnreadable: "This is a folder, or a file that cannot be read.",
  file: "File",
  download: (name) => `Download ${name}`,
  notShown: "This file cannot be shown here.",
  fileRemoved: "This file was deleted.",
  removeFile: "Delete a file",
  removeFileQuestion: "Delete a file for everybody?",
  removeNamedFile: (name) => `Delete ${name}`,
  voice: "Voice message",
  record: "Record a voice message",
  recording: "Recording",
  stopRecording: "Stop recording",
  discardRecording: "Discard the recording",
  noMicrophone: "There is no microphone, or this page may not use it.",
  chat: "Chat",
  noRooms: "You are in no room yet.",
  bot: "Bot",
  writing: "Still being written",
  stop: "Stop",
  interrupted: "This message was interrupted.",
  showAll: "Show all",
  showLess: "Show less",
  copy: "Copy the code",
  copied: "Copied."
};

// ../sdk/react/src/texts/zh.ts
var zh = {
  signedOut: "你已退出登录。",
  rooms: "聊天室",
  moreRooms: (count) => `再显示 ${count} 个`,
  unread: (count) => `${count} 条未读消息`,
  mentions: (count) => `${count} 条消息提到了你`,
  unreadReplies: (count) => `${count} 条未读回复`,
  muted: "已静音",
  you: "我",
  cancel: "取消",
  conversation: "对话",
  back: "返回",
  close: "关闭",
  today: "今天",
  yesterday: "昨天",
  newMessages: "新消息",
  toNewest: "回到最新消息",
  loading: "正在加载……",
  loadFailed: "消息加载失败。",
  retry: "重试",
  beginning: "聊天室从这里开始。",
  messageTo: (room) => `发消息到${room}`,
  messageToPerson: (name) => `发消息给 ${name}`,
  replyHere: "在话题中回复",
  send: "发送",
  sending: "正在发送",
  notSent: "发送失败。",
  discard: "放弃",
  edited: "已编辑",
  edit: "编辑",
  save: "保存",
  editMessage: "编辑消息",
  remove: "删除",
  removed: "此消息已删除。",
  removeQuestion: "要为所有人删除这条消息吗？",
  react: "添加表情回应",
  reaction: (key, count) => `${key}，${count} 人`,
  reply: "在话题中回复",
  replies: (count) => `${count} 条回复`,
  answerTo: (name) => `回复 ${name}`,
  thread: "话题",
  threads: "话题",
  follow: "关注",
  unfollow: "取消关注",
  noThreads: "还没有话题。在话题中回复一条消息即可开始。",
  followed: "你已关注此话题。",
  unfollowed: "你未关注此话题。",
  markAllRead: "全部标为已读",
  olderThreads: "更早的话题请通过搜索查找。",
  rootExpired: "第一条消息已超过保留期限。",
  onlyReplies: "这里只剩下话题中的回复。",
  noReplies: "还没有回复。",
  typing: (names) => names.length <= 2 ? `${names.join("、")} 正在输入……` : "多人正在输入……",
  readBy: (names) => `${names} 已读`,
  everyoneHere: "聊天室的所有人",
  actions: "消息操作",
  peopleHere: "成员",
  online: "在线",
  away: "离开",
  offline: "离线",
  unreachable: "目前没有服务器响应。你写的消息会在恢复连接后发送。",
  reachable: "已恢复连接。",
  quotaUsed: "你已达到此操作的限额，请稍后再试。",
  tooManyGuesses: (when) => `验证码错误次数过多。请${when}再试，或使用恢复码。`,
  slowMode: (inTime2) => `这个聊天室已开启慢速模式，${inTime2}可以再次发送。`,
  readOnly: "只有群主和管理员可以在这个聊天室发言。",
  checkRefused: (reason) => `消息被拒绝。${reason}`,
  checkFailed: "暂时无法审核消息，请稍后再试。",
  suspended: (reason, inTime2) => `你的账号已被停用。${inTime2 === void 0 ? "" : `将在${inTime2}恢复。`}原因：${reason}`,
  errors: {
    unreachable: "没有服务器响应。",
    rate_limited: "操作太快，请稍候。",
    overloaded: "服务器繁忙，请稍候。",
    disk_full: "服务器存储空间已满。",
    forbidden: "你没有权限执行此操作。",
    not_a_member: "你不在这个聊天室中。",
    banned: "你已被禁止进入这个聊天室。",
    not_found: "内容不存在或已被删除。",
    already_exists: "已经存在。",
    too_large: "内容太长。",
    unauthenticated: "登录已失效。"
  },
  failed: (detail) => `操作失败：${detail}`,
  moreResults: "显示更多",
  messageGone: "这条消息已不存在。",
  attach: "添加附件",
  attached: "附件",
  dropHere: "松开即可添加文件",
  detach: (name) => `移除 ${name}`,
  uploading: (name) => `正在上传 ${name}`,
  sentAfterUpload: "文件上传完成后会自动发送。",
  uploadsFailed: "请重试或移除上传失败的文件。",
  tooManyFiles: (max) => `每条消息最多 ${max} 个文件。`,
  fileTooLarge: "文件大小超过了服务器的限制。",
  fileQuota: "你的文件存储空间已满。",
  fileUnreadable: "这是文件夹，或者文件无法读取。",
  file: "文件",
  download: (name) => `下载 ${name}`,
  notShown: "无法在这里显示此文件。",
  fileRemoved: "此文件已删除。",
  removeFile: "删除文件",
  removeFileQuestion: "要为所有人删除文件吗？",
  removeNamedFile: (name) => `删除 ${name}`,
  voice: "语音消息",
  record: "录制语音消息",
  recording: "正在录音",
  stopRecording: "结束录音",
  discardRecording: "放弃录音",
  noMicrophone: "没有麦克风，或者此页面无权使用麦克风。",
  chat: "聊天",
  noRooms: "你还没有加入聊天室。",
  bot: "机器人",
  writing: "正在生成",
  stop: "停止",
  interrupted: "此消息已中断。",
  showAll: "展开全文",
  showLess: "收起",
  copy: "复制代码",
  copied: "已复制。"
};

// ../sdk/react/src/ui/overlays.tsx
var OFFLINE_DELAY_MS = 2500;
function useIsOffline() {
  const { chat: chat2 } = useUi();
  useStore(chat2);
  const isConnecting = chat2.status === "connecting";
  const [isOffline, setIsOffline] = s2(false);
  y2(() => {
    if (!isConnecting) {
      setIsOffline(false);
      return;
    }
    const timer = setTimeout(() => {
      setIsOffline(true);
    }, OFFLINE_DELAY_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [isConnecting]);
  return isOffline;
}
function Overlays() {
  const { chat: chat2, t: t4, state, showNotice: showNotice2 } = useUi();
  const { notice, dialog } = state;
  useStore(notice);
  useStore(dialog);
  useUnsent();
  const isOffline = useIsOffline();
  const [wasOffline, setWasOffline] = s2(false);
  y2(() => {
    if (wasOffline && !isOffline && chat2.status === "online") {
      showNotice2(t4.reachable);
    }
    setWasOffline(isOffline);
  }, [isOffline]);
  return /* @__PURE__ */ a3("div", { className: "quorate qr-overlays", children: [
    dialog.value,
    /* @__PURE__ */ a3("div", { className: "qr-notices", role: "status", children: [
      isOffline && /* @__PURE__ */ a3("p", { children: t4.unreachable }),
      notice.value && /* @__PURE__ */ a3("p", { children: notice.value(t4) })
    ] })
  ] });
}

// src/storage.ts
var localStore = storage("localStorage");
var tabStore = storage("sessionStorage");

// src/account/texts.ts
var en3 = {
  signInWith: (issuer) => `Sign in with ${issuer}`,
  signInWithPasskey: "Sign in with a passkey",
  usePasskey: "Use a passkey or security key",
  secondFactorNeeded: "This account has a second factor.",
  code: "Code from your app, or a recovery code",
  wrongCode: "The code is wrong, or was used before.",
  answerLost: "The server's answer was lost, so this may have worked. Check, and try again if it has not.",
  passkeyFailed: "The browser did not use a passkey.",
  passkeyKnown: "This device has a passkey for you already.",
  passkeysAt: "Passkeys work only at this address:",
  security: "Sign-in and security",
  secondFactorRequired: "You have an administrator's rights only after you have shown a second factor. Then reload the page.",
  onlyThroughIssuer: "You cannot add a way to sign in to this account.",
  confirmTitle: "Confirm that it is you",
  confirm: "Confirm",
  wrongOldPassword: "The password is wrong.",
  changePassword: "Change password",
  setPassword: "Set a password",
  oldPassword: "Old password",
  newPassword: "New password",
  passwordEnds: "A new password ends your other sessions and your keys.",
  passwordChanged: "Your password is changed.",
  authenticatorApp: "Authenticator app",
  isOn: "On",
  setUp: "Set up",
  scan: "Scan this with your authenticator app, or type the secret into it.",
  appCode: "Code from your app",
  passkeys: "Passkeys and security keys",
  passkeyName: "Name of the new passkey",
  addPasskey: "Add passkey",
  recoveryCodes: "Recovery codes",
  codesLeft: (count) => `${count} left`,
  newCodes: "Make new codes",
  keepCodes: "Keep these codes in a safe place. Each stands in for your second factor once. They are not shown again.",
  sessions: "Sessions",
  thisSession: "This browser",
  unnamedSession: "Unnamed",
  endSession: "End",
  programKeys: "Keys for programs",
  keyName: "Name of the new key",
  addKey: "Create key",
  keepKey: "A program with this key can do all that you can. It is not shown again.",
  revoke: "Revoke",
  removeIt: "Remove",
  since: (time) => `Since ${time}`,
  lastUsed: (time) => `Last used ${time}`,
  neverUsed: "Never used",
  done: "Done",
  chooseAvatar: "Choose a picture",
  removeAvatar: "Remove the picture",
  notAPicture: "Choose a JPEG, PNG, WebP or GIF picture."
};
var zh2 = {
  signInWith: (issuer) => `使用 ${issuer} 登录`,
  signInWithPasskey: "使用通行密钥登录",
  usePasskey: "使用通行密钥或安全密钥",
  secondFactorNeeded: "此账号已启用两步验证。",
  code: "验证器应用中的验证码，或恢复码",
  wrongCode: "验证码错误，或已被使用。",
  answerLost: "服务器的响应已丢失，操作可能已生效。请先检查，如未生效再重试。",
  passkeyFailed: "浏览器未使用通行密钥。",
  passkeyKnown: "此设备上已有你的通行密钥。",
  passkeysAt: "通行密钥只能在此地址使用：",
  security: "登录与安全",
  secondFactorRequired: "完成两步验证后，你才拥有管理员权限。完成后请刷新页面。",
  onlyThroughIssuer: "你不能为此账号添加其他登录方式。",
  confirmTitle: "确认是你本人",
  confirm: "确认",
  wrongOldPassword: "密码错误。",
  changePassword: "修改密码",
  setPassword: "设置密码",
  oldPassword: "旧密码",
  newPassword: "新密码",
  passwordEnds: "修改密码后，你的其他会话和程序密钥都会失效。",
  passwordChanged: "密码已修改。",
  authenticatorApp: "验证器应用",
  isOn: "已启用",
  setUp: "设置",
  scan: "请用验证器应用扫描此二维码，或手动输入密钥。",
  appCode: "应用中的验证码",
  passkeys: "通行密钥和安全密钥",
  passkeyName: "新通行密钥的名称",
  addPasskey: "添加通行密钥",
  recoveryCodes: "恢复码",
  codesLeft: (count) => `剩余 ${count} 个`,
  newCodes: "生成新的恢复码",
  keepCodes: "请妥善保存这些恢复码。每个可代替两步验证使用一次，之后不会再显示。",
  sessions: "会话",
  thisSession: "此浏览器",
  unnamedSession: "未命名",
  endSession: "结束",
  programKeys: "程序密钥",
  keyName: "新密钥的名称",
  addKey: "创建密钥",
  keepKey: "持有此密钥的程序拥有你的全部权限。之后不会再显示。",
  revoke: "撤销",
  removeIt: "移除",
  since: (time) => `始于 ${time}`,
  lastUsed: (time) => `上次使用：${time}`,
  neverUsed: "从未使用",
  done: "完成",
  chooseAvatar: "选择头像",
  removeAvatar: "移除头像",
  notAPicture: "请选择 JPEG、PNG、WebP 或 GIF 图片。"
};

// src/push/texts.ts
var en4 = {
  notifications: "Notifications",
  notifyOf: "Notify me of",
  levels: { all: "All messages", mentions: "Mentions and direct messages", nothing: "Nothing" },
  quietHours: "Quiet hours",
  quietFrom: "From",
  quietTo: "Until",
  timeZone: "Time zone",
  sameTimes: "Quiet hours need two different times.",
  saved: "Saved for all your devices.",
  onThisDevice: "On this device",
  notify: "While this page is open",
  pushHere: "When it is closed, through the browser's push service",
  notifyRefused: "Your browser does not permit notifications from this page.",
  noPush: "This needs https, and a browser with web push.",
  pushFailed: "The browser could not subscribe at its push service."
};
var zh3 = {
  notifications: "通知",
  notifyOf: "通知范围",
  levels: { all: "所有消息", mentions: "提到我的消息和私信", nothing: "不通知" },
  quietHours: "免打扰时段",
  quietFrom: "开始",
  quietTo: "结束",
  timeZone: "时区",
  sameTimes: "开始时间和结束时间不能相同。",
  saved: "已保存，对你的所有设备生效。",
  onThisDevice: "在此设备上",
  notify: "页面打开时通知",
  pushHere: "页面关闭后，通过浏览器的推送服务通知",
  notifyRefused: "浏览器不允许此页面发送通知。",
  noPush: "需要 https，并且浏览器支持网页推送。",
  pushFailed: "浏览器无法订阅推送服务。"
};

// src/search/texts.ts
var en5 = {
  search: "Search messages",
  searchHere: "Search in this room",
  searchHint: 'Type words, or "a phrase" in quotes.',
  filters: "Filters",
  inRoom: "Room",
  allRooms: "All rooms",
  fromSender: "Sender (user name)",
  firstDay: "First day",
  lastDay: "Last day",
  order: "Order",
  bestFirst: "Best first",
  newestFirst: "Newest first",
  results: "Results",
  resultCount: (count) => count === 1 ? "1 message is shown." : `${count} messages are shown.`,
  narrowSearch: "There are more. Add words or filters to find them.",
  incomplete: "The server could not search everything yet, so some messages may be missing."
};
var zh4 = {
  search: "搜索消息",
  searchHere: "在此聊天室中搜索",
  searchHint: '输入关键词，或用引号搜索"完整短语"。',
  filters: "筛选",
  inRoom: "聊天室",
  allRooms: "所有聊天室",
  fromSender: "发送者（用户名）",
  firstDay: "开始日期",
  lastDay: "结束日期",
  order: "排序",
  bestFirst: "最相关",
  newestFirst: "最新",
  results: "搜索结果",
  resultCount: (count) => `已显示 ${count} 条消息。`,
  narrowSearch: "还有更多结果，请增加关键词或筛选条件。",
  incomplete: "服务器暂时未能搜索全部消息，结果可能不完整。"
};

// src/texts.ts
var en6 = {
  /** The language's own name for itself. */
  language: "English",
  ...en2,
  ...en3,
  ...en5,
  ...en4,
  // Sign in
  welcome: "Chat that stays up when a server goes down.",
  userName: "User name",
  password: "Password",
  signIn: "Sign in",
  signUp: "Create account",
  noAccount: "New here?",
  hasAccount: "You have an account?",
  wrongPassword: "Wrong user name or password.",
  signUpClosed: "People cannot create accounts here. Ask an administrator for one.",
  nameTaken: "Somebody has this name already.",
  badName: "A user name has no spaces and no slashes.",
  connecting: "Connecting …",
  // Rooms
  findOrCreateRoom: "You are in no room yet. Look for one above, or create one.",
  newRoom: "New room",
  find: "Find rooms and people",
  yourRooms: "Your rooms",
  openRooms: "Rooms that you can join",
  people: "People",
  nothingFound: "Nothing found.",
  searching: "Searching …",
  join: "Join",
  joinRoom: (room) => `Join ${room}`,
  members: (count) => count === 1 ? "1 member" : `${count} members`,
  invitations: "Invitations",
  invitedBy: (name) => `${name} invites you`,
  decline: "Decline",
  declineRoom: (room) => `Decline the invitation to ${room}`,
  notInRoom: (room) => `You are not in ${room}.`,
  noSuchRoom: (room) => `There is no room ${room} that you could see.`,
  chooseRoom: "Choose a room, or find a new one.",
  // Creating a room
  name: "Name",
  whoMayJoin: "Who may join?",
  everybody: "Everybody",
  onlyInvited: "Only people who are invited",
  invite: "Invite",
  inviteWhom: "User name of the person to invite",
  inviteSeveral: "Invite people (user names, separated by spaces)",
  create: "Create",
  // A conversation
  // People in a room
  roles: { owner: "Owner", moderator: "Moderator", member: "" },
  write: "Message",
  writeTo: (name) => `Message ${name}`,
  invited: (name) => `${name} is invited.`,
  notInvited: (name, why) => `${name} was not invited. ${why}`,
  noSuchPerson: (name) => `There is nobody with the user name ${name}.`,
  mute: "Mute",
  unmute: "Unmute",
  leave: "Leave the room",
  leaveQuestion: (room) => `Leave ${room}?`,
  // Settings and help
  settings: "Settings",
  displayName: "Name that others see",
  languageLabel: "Language",
  exportData: "Download my data",
  exporting: "Collecting your data …",
  signOut: "Sign out",
  help: "Keyboard shortcuts",
  shortcuts: [
    ["Ctrl K", "Find rooms and people"],
    ["Ctrl Shift F", "Search messages"],
    ["Alt ↑, Alt ↓", "Previous room, next room"],
    ["↑ ↓", "Move in lists: rooms, messages, emoji"],
    ["Shift Tab", "From the text field to the messages. Tab leads to what you can do with one"],
    ["Enter", "Send"],
    ["Shift Enter", "New line"],
    ["@", "Mention somebody"],
    ["↑", "In an empty text field: edit your last message"],
    ["Esc", "Close what is open"],
    ["?", "This list"]
  ],
  // Connection status and errors
  // The cluster
  cluster: "Cluster",
  tolerates: (count) => count === 0 ? "No node may fail now: the next failure stops the chat." : count === 1 ? "1 node may fail, and the chat goes on." : `${count} nodes may fail, and the chat goes on.`,
  noLeader: "There is no leader. Nothing can be written.",
  node: "Node",
  states: {
    leader: "leads",
    follower: "follows",
    candidate: "seeks votes",
    unreachable: "does not answer",
    learner: "copies the data"
  },
  lag: "Lag",
  entries: (count) => `${count} entries`,
  diskUsed: "Disk used",
  diskFree: "Disk free",
  sends: "Messages per second",
  fsync: "Disk write",
  streams: "Connected clients",
  memory: "Memory",
  lastMinutes: (minutes) => `Messages per second in the last ${minutes} minutes`,
  leaderChanges: "Leader changes",
  noLeaderChanges: "None since you opened this view.",
  newLeader: (node) => `Node ${node} leads.`,
  newLeaderAfter: (node, before) => `Node ${node} leads instead of node ${before}.`,
  causes: {
    failover: "The process of the old leader was gone.",
    transfer: "The old leader handed over.",
    timeout: "The old leader was silent."
  },
  slowest: (time) => `The slowest request of the seconds around it took up to ${time}.`,
  refused: (count) => count === 0 ? "No request was turned away." : count === 1 ? "1 request was turned away, and asked again." : `${count} requests were turned away, and asked again.`,
  changes: "Changes of the nodes",
  clusterFailed: "The state of the cluster could not be read."
};
var zh5 = {
  language: "中文",
  ...zh,
  ...zh2,
  ...zh4,
  ...zh3,
  welcome: "服务器宕机，聊天不断。",
  userName: "用户名",
  password: "密码",
  signIn: "登录",
  signUp: "注册",
  noAccount: "还没有账号？",
  hasAccount: "已有账号？",
  wrongPassword: "用户名或密码错误。",
  signUpClosed: "这里不开放注册，请联系管理员开通账号。",
  nameTaken: "这个用户名已被使用。",
  badName: "用户名不能包含空格或斜杠。",
  connecting: "正在连接……",
  findOrCreateRoom: "你还没有加入聊天室。可以在上面查找，或新建一个。",
  newRoom: "新建聊天室",
  find: "查找聊天室和联系人",
  yourRooms: "我的聊天室",
  openRooms: "可以加入的聊天室",
  people: "联系人",
  nothingFound: "没有找到结果。",
  searching: "正在查找……",
  join: "加入",
  joinRoom: (room) => `加入${room}`,
  members: (count) => `${count} 名成员`,
  invitations: "邀请",
  invitedBy: (name) => `${name} 邀请你加入`,
  decline: "拒绝",
  declineRoom: (room) => `拒绝加入${room}`,
  notInRoom: (room) => `你还没有加入${room}。`,
  noSuchRoom: (room) => `没有找到聊天室${room}，或者你无权查看。`,
  chooseRoom: "请选择一个聊天室，或查找新的聊天室。",
  name: "名称",
  whoMayJoin: "谁可以加入？",
  everybody: "所有人",
  onlyInvited: "仅限受邀的人",
  invite: "邀请",
  inviteWhom: "要邀请的用户名",
  inviteSeveral: "邀请成员（用户名，以空格分隔）",
  create: "创建",
  roles: { owner: "群主", moderator: "管理员", member: "" },
  write: "发消息",
  writeTo: (name) => `给 ${name} 发消息`,
  invited: (name) => `已邀请 ${name}。`,
  notInvited: (name, why) => `未能邀请 ${name}。${why}`,
  noSuchPerson: (name) => `没有用户名为 ${name} 的人。`,
  mute: "静音",
  unmute: "取消静音",
  leave: "退出聊天室",
  leaveQuestion: (room) => `要退出${room}吗？`,
  settings: "设置",
  displayName: "显示名称",
  languageLabel: "语言",
  exportData: "下载我的数据",
  exporting: "正在整理你的数据……",
  signOut: "退出登录",
  help: "键盘快捷键",
  shortcuts: [
    ["Ctrl K", "查找聊天室和联系人"],
    ["Ctrl Shift F", "搜索消息"],
    ["Alt ↑、Alt ↓", "上一个、下一个聊天室"],
    ["↑ ↓", "在聊天室、消息和表情列表中移动"],
    ["Shift Tab", "从输入框回到消息；再按 Tab 可选择对消息的操作"],
    ["Enter", "发送"],
    ["Shift Enter", "换行"],
    ["@", "提到某人"],
    ["↑", "输入框为空时：编辑自己的上一条消息"],
    ["Esc", "关闭当前打开的内容"],
    ["?", "显示此列表"]
  ],
  cluster: "集群",
  tolerates: (count) => count === 0 ? "现在不能再有节点故障，否则聊天会中断。" : `还可以容忍 ${count} 个节点故障，聊天不受影响。`,
  noLeader: "目前没有主节点，无法写入。",
  node: "节点",
  states: {
    leader: "主节点",
    follower: "从节点",
    candidate: "正在竞选",
    unreachable: "无响应",
    learner: "正在复制数据"
  },
  lag: "延迟",
  entries: (count) => `${count} 条日志`,
  diskUsed: "已用磁盘",
  diskFree: "剩余磁盘",
  sends: "每秒发送",
  fsync: "磁盘写入",
  streams: "在线连接",
  memory: "内存",
  lastMinutes: (minutes) => `最近 ${minutes} 分钟的每秒发送数`,
  leaderChanges: "主节点切换",
  noLeaderChanges: "打开此页面以来没有切换。",
  newLeader: (node) => `节点 ${node} 成为主节点。`,
  newLeaderAfter: (node, before) => `节点 ${node} 接替节点 ${before} 成为主节点。`,
  causes: {
    failover: "原主节点的进程已退出。",
    transfer: "原主节点主动移交。",
    timeout: "原主节点没有响应。"
  },
  slowest: (time) => `切换前后几秒内，最慢的请求耗时不超过 ${time}。`,
  refused: (count) => count === 0 ? "没有请求被拒绝。" : `${count} 个请求被拒绝后重新发送。`,
  changes: "节点变更",
  clusterFailed: "无法读取集群状态。"
};
var languages = { en: en6, zh: zh5 };
var KEY = "quorate.language";
function languageOf(name) {
  return name?.startsWith("zh") ? "zh" : "en";
}
var language = new Observable(languageOf(localStore?.getItem(KEY) ?? navigator.language));
var t3 = languages[language.value];
document.documentElement.lang = language.value;
function setLanguage(name) {
  const chosen = languageOf(name);
  localStore?.setItem(KEY, chosen);
  t3 = languages[chosen];
  document.documentElement.lang = chosen;
  language.value = chosen;
}

// src/chat.ts
var nodeUrls = document.querySelector('meta[name="quorate-nodes"]')?.content ?? "";
var otherNodes = nodeUrls.split(" ").filter((url) => url.startsWith(`${location.protocol}//`));
var canReachNodes = otherNodes.length > 0;
var isFirst = true;
function random() {
  const value = isFirst ? 0 : Math.random();
  isFirst = false;
  return value;
}
var chat = new Chat({
  nodes: [location.origin, ...otherNodes],
  storage: localStore,
  // All loaded messages are rendered, so keep few. The others are loaded again on scrolling.
  messagesMax: 300,
  random
});
var ui = createUi(new UiState(chat), {
  get language() {
    return language.value;
  },
  get t() {
    return t3;
  }
});
var {
  canModerate,
  close,
  errorText: errorText2,
  nameOf,
  open,
  runAction,
  showNotice,
  summaryOf,
  titleOf,
  uploadErrorText
} = ui;
var { dayOf, fullTimeOf, timeOf: timeOf2, timeWithSecondsOf } = ui;

// src/cluster/metrics.ts
var Metrics = class {
  #samples;
  constructor(text) {
    this.#samples = text.split("\n").flatMap((line) => {
      const [, name, labels = "", value] = /^(\w+)(?:\{(.*)\})? (\S+)/.exec(line) ?? [];
      const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(
        (pair) => [pair[1] ?? "", pair[2] ?? ""]
      );
      return name === void 0 ? [] : [[name, new Map(pairs), Number(value)]];
    });
  }
  /** Returns the sum of the metric's samples that have these labels. */
  sum(name, labels = {}) {
    const wanted = Object.entries(labels);
    return this.#samples.filter(([one, has]) => one === name && wanted.every(([key, value]) => has.get(key) === value)).reduce((sum, [, , value]) => sum + value, 0);
  }
  /** Returns the distinct values of one label of a metric. */
  labels(name, label) {
    return [...new Set(this.#samples.flatMap(([one, has]) => one === name ? has.get(label) ?? [] : []))];
  }
};

// src/routing/url.ts
function hrefOf(route) {
  switch (route.page) {
    case "home":
      return "#/";
    case "cluster":
      return "#/cluster";
    case "search":
      return `#/search${queryOf(route.query ?? {})}`;
    case "room": {
      const side = route.side === void 0 ? "" : `/${route.side}`;
      return `#/room/${encodeURIComponent(route.room)}${side}${queryOf({ at: String(route.at ?? "") })}`;
    }
  }
}
function parseRoute(hash2) {
  const [path = "", queryString] = hash2.split("?");
  const [, page, name, side] = path.split("/");
  const values = Object.fromEntries(new URLSearchParams(queryString));
  if (page === "cluster") {
    return { page };
  }
  if (page === "search") {
    return { page, query: values };
  }
  if (page !== "room" || !name) {
    return { page: "home" };
  }
  try {
    return { page, room: decodeURIComponent(name), side: parseSide(side), at: parseSeq(values.at) };
  } catch {
    return { page: "home" };
  }
}
function queryOf(values) {
  const queryString = new URLSearchParams(Object.entries(values).filter(([, value]) => value !== "")).toString();
  return queryString === "" ? "" : `?${queryString}`;
}
function parseSide(text = "") {
  return text === "people" || text === "threads" ? text : parseSeq(text);
}
function parseSeq(text = "") {
  return /^[1-9]\d{0,14}$/.test(text) ? Number(text) : void 0;
}

// src/routing/route.ts
var hash = new Observable(location.hash);
addEventListener("hashchange", () => {
  hash.value = location.hash;
});
function navigate(route) {
  location.hash = hrefOf(route);
}
function replace(route) {
  hash.value = hrefOf(route);
  try {
    history.replaceState(null, "", hash.value);
  } catch {
  }
}
function useRoute() {
  useStore(hash);
  return parseRoute(hash.value);
}

// src/cluster/stats.ts
var MINUTES = 3;
var HISTORY_MS = MINUTES * 6e4;
var CHANGES_MAX = 20;
var EFFECT_MS = 5e3;
var MESSAGES = "/v1/rooms/{room}/messages";
function sentCount(metrics) {
  const count = (route, method, status) => metrics.sum("quorate_http_requests_total", { route, method, status });
  return count(MESSAGES, "POST", "201") + count("/v1/ws", "send", "201");
}
function rejectedCount(metrics) {
  return ["503", "504"].reduce((sum, status) => sum + metrics.sum("quorate_http_requests_total", { status }), 0);
}
function increase(before, now, count) {
  return [...now.metrics].reduce((sum, [id, metrics]) => {
    const earlier = before.metrics.get(id);
    return sum + (earlier ? Math.max(count(metrics) - count(earlier), 0) : 0);
  }, 0);
}
function sendRateOf(id, { before, now }) {
  const [earlier, metrics] = [before?.metrics.get(id), now.metrics.get(id)];
  if (!before || !earlier || !metrics) {
    return void 0;
  }
  return Math.max(sentCount(metrics) - sentCount(earlier), 0) * 1e3 / (now.at - before.at);
}
function slowestBetween(before, now) {
  const name = "quorate_http_request_seconds_bucket";
  const bounds = [...now.metrics.values()].flatMap((metrics) => metrics.labels(name, "le"));
  const upTo = (le2) => increase(before, now, (metrics) => metrics.sum(name, { route: MESSAGES, le: le2 }));
  const all = upTo("+Inf");
  const fitting = bounds.filter((le2) => upTo(le2) === all).map((le2) => le2 === "+Inf" ? Infinity : Number(le2));
  return all === 0 ? void 0 : Math.min(...fitting);
}
function addReading(stats, now) {
  const before = stats?.now;
  if (!stats || !before) {
    return { now, before: void 0, sends: [], changes: [], base: void 0 };
  }
  const rate = increase(before, now, sentCount) * 1e3 / (now.at - before.at);
  const sends = [...stats.sends, { at: now.at, rate }].filter(({ at: at2 }) => now.at - at2 < HISTORY_MS);
  let { changes, base } = stats;
  const { leader } = now.cluster;
  const last = changes[0]?.leader ?? before.cluster.leader;
  if (leader !== void 0 && leader !== last) {
    base = before;
    const change = { at: now.at, leader, before: last, cause: void 0, slowest: void 0, refused: 0 };
    changes = [change, ...changes].slice(0, CHANGES_MAX);
  }
  const [latest, ...earlier] = changes;
  if (latest && base && now.at - latest.at < EFFECT_MS) {
    changes = [{ ...latest, ...effectOf(base, now, latest.leader) }, ...earlier];
  }
  return { now, before, sends, changes, base };
}
function effectOf(base, now, leader) {
  const name = "quorate_elections_won_total";
  const [earlier, metrics] = [base.metrics.get(leader), now.metrics.get(leader)];
  const cause = metrics?.labels(name, "cause").find((one) => metrics.sum(name, { cause: one }) > (earlier?.sum(name, { cause: one }) ?? 0));
  return { cause, slowest: slowestBetween(base, now), refused: increase(base, now, rejectedCount) };
}

// src/cluster/view.tsx
var POLL_INTERVAL_MS = 1e3;
var TIMEOUT_MS = 2e3;
async function metricsOf({ id, client_url }) {
  if (!canReachNodes) {
    return [];
  }
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`${client_url}/metrics`, { signal, cache: "no-store", credentials: "omit" });
    return response.ok ? [[id, new Metrics(await response.text())]] : [];
  } catch {
    return [];
  }
}
function useCluster() {
  const [stats, setStats] = s2(void 0);
  const [problem, setProblem] = s2("");
  y2(() => {
    const polling = new AbortController();
    let timer;
    const read = async () => {
      try {
        const { signal } = polling;
        const cluster = await chat.quorate.get("/v1/cluster", { signal, deadlineMs: TIMEOUT_MS });
        const metrics = new Map((await Promise.all(cluster.nodes.map(metricsOf))).flat());
        setStats((before) => addReading(before, { at: Date.now(), cluster, metrics }));
        setProblem("");
      } catch (error) {
        setProblem(`${t3.clusterFailed} ${errorText2(error)}`);
      }
      if (!polling.signal.aborted) {
        timer = setTimeout(() => void read(), POLL_INTERVAL_MS);
      }
    };
    void read();
    return () => {
      polling.abort();
      clearTimeout(timer);
    };
  }, []);
  return { stats, problem };
}
function ClusterView() {
  const { stats, problem } = useCluster();
  return /* @__PURE__ */ a3("main", { class: "cluster", "aria-label": t3.cluster, children: [
    /* @__PURE__ */ a3("header", { class: "qr-header", children: [
      /* @__PURE__ */ a3("a", { class: "qr-plain back", href: hrefOf({ page: "home" }), "aria-label": t3.back, children: /* @__PURE__ */ a3(Icon, { name: "back" }) }),
      /* @__PURE__ */ a3("div", { class: "qr-title", children: /* @__PURE__ */ a3("h1", { children: t3.cluster }) })
    ] }),
    /* @__PURE__ */ a3("div", { class: "qr-scroll-area", children: [
      problem !== "" && /* @__PURE__ */ a3("p", { class: "qr-problem", children: problem }),
      stats && /* @__PURE__ */ a3(Overview, { stats })
    ] })
  ] });
}
function Overview({ stats }) {
  const { cluster } = stats.now;
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3("p", { class: "summary", children: cluster.leader === void 0 ? t3.noLeader : t3.tolerates(cluster.failures_tolerated) }),
    /* @__PURE__ */ a3("ul", { class: "nodes", children: cluster.nodes.map((node) => /* @__PURE__ */ a3(Node2, { node, stats }, node.id)) }),
    /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h2", { children: [
        t3.lastMinutes(MINUTES),
        ": ",
        number(stats.sends.at(-1)?.rate ?? 0)
      ] }),
      /* @__PURE__ */ a3(Chart, { stats })
    ] }),
    /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h2", { children: t3.leaderChanges }),
      stats.changes.length === 0 && /* @__PURE__ */ a3("p", { children: t3.noLeaderChanges }),
      /* @__PURE__ */ a3("ul", { class: "changes", "aria-live": "polite", children: stats.changes.map((change) => /* @__PURE__ */ a3("li", { children: [
        /* @__PURE__ */ a3("time", { children: timeWithSecondsOf(change.at) }),
        " ",
        describe2(change)
      ] }, change.at)) })
    ] }),
    cluster.changes.length > 0 && /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h2", { children: t3.changes }),
      /* @__PURE__ */ a3("ul", { class: "changes", children: cluster.changes.map(({ node, step, detail }) => /* @__PURE__ */ a3("li", { children: [
        t3.node,
        " ",
        node,
        ": ",
        step,
        ". ",
        detail
      ] }, node)) })
    ] })
  ] });
}
function describe2({ leader, before, cause = "", slowest, refused }) {
  return [
    before === void 0 ? t3.newLeader(leader) : t3.newLeaderAfter(leader, before),
    t3.causes[cause],
    slowest === void 0 ? void 0 : t3.slowest(seconds(slowest)),
    t3.refused(refused)
  ].filter((sentence) => sentence !== void 0).join(" ");
}
function Node2({ node, stats }) {
  const metrics = stats.now.metrics.get(node.id);
  const state = node.role === "learner" ? "learner" : node.state;
  const fsyncs = metrics?.sum("quorate_log_fsync_seconds_count") ?? 0;
  const sends = sendRateOf(node.id, stats);
  const facts = [
    [t3.sends, sends === void 0 ? void 0 : number(sends)],
    [t3.lag, t3.entries(number(node.lag))],
    [t3.diskUsed, metrics && bytes(metrics.sum("quorate_disk_bytes"))],
    [t3.diskFree, metrics && bytes(metrics.sum("quorate_disk_free_bytes"))],
    [t3.fsync, metrics && fsyncs > 0 ? seconds(metrics.sum("quorate_log_fsync_seconds_sum") / fsyncs) : void 0],
    [t3.memory, metrics && bytes(metrics.sum("process_resident_memory_bytes"))],
    [t3.streams, metrics && number(metrics.sum("quorate_http_streams"))]
  ];
  return /* @__PURE__ */ a3("li", { class: `node is-${state}`, children: [
    /* @__PURE__ */ a3("h2", { children: [
      t3.node,
      " ",
      node.id,
      " ",
      /* @__PURE__ */ a3("span", { class: "qr-badge", children: t3.states[state] ?? state })
    ] }),
    /* @__PURE__ */ a3("small", { children: node.client_url }),
    /* @__PURE__ */ a3("dl", { children: facts.map(([name, value]) => /* @__PURE__ */ a3("div", { children: [
      /* @__PURE__ */ a3("dt", { children: name }),
      /* @__PURE__ */ a3("dd", { children: value ?? "–" })
    ] }, name)) })
  ] });
}
var WIDTH = 600;
var HEIGHT = 120;
function Chart({ stats: { now, sends, changes } }) {
  const most = Math.max(...sends.map(({ rate }) => rate), 1);
  const x4 = (at2) => WIDTH * (1 - (now.at - at2) / (MINUTES * 6e4));
  const points = sends.map(({ at: at2, rate }) => `${x4(at2).toFixed(1)},${(HEIGHT * (1 - rate / most)).toFixed(1)}`);
  const last = number(sends.at(-1)?.rate ?? 0);
  return /* @__PURE__ */ a3("figure", { children: [
    /* @__PURE__ */ a3("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": `${t3.sends}: ${last}`, children: [
      changes.map(({ at: at2 }) => /* @__PURE__ */ a3("line", { x1: x4(at2), x2: x4(at2), y1: "0", y2: HEIGHT }, at2)),
      /* @__PURE__ */ a3("polyline", { points: points.join(" ") })
    ] }),
    /* @__PURE__ */ a3("figcaption", { children: number(most) })
  ] });
}
function number(value) {
  return value.toLocaleString(language.value, { maximumFractionDigits: value < 10 ? 1 : 0 });
}
var UNITS3 = ["B", "KiB", "MiB", "GiB", "TiB"];
function bytes(count) {
  const power = count < 1 ? 0 : Math.min(Math.floor(Math.log2(count) / 10), UNITS3.length - 1);
  return `${number(count / 1024 ** power)} ${UNITS3[power]}`;
}
function seconds(value) {
  return value < 1 ? `${number(value * 1e3)} ms` : `${number(value)} s`;
}

// ../sdk/react/src/messages/typing.tsx
function Typing({ names }) {
  const { t: t4, nameOf: nameOf2 } = useUi();
  return /* @__PURE__ */ a3("p", { className: "qr-typing", children: names.length > 0 && /* @__PURE__ */ a3("span", { children: t4.typing(names.map((name) => nameOf2(name, name))) }) });
}

// src/rooms/invitations.tsx
async function invite(room, user) {
  try {
    await chat.quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room, user } });
    showNotice(t3.invited(user));
  } catch (error) {
    const isUnknown = error instanceof QuorateError && error.code === "not_found";
    showNotice(isUnknown ? t3.noSuchPerson(user) : t3.notInvited(user, errorText2(error)));
  }
}
function Invitations() {
  const { invitations } = chat;
  if (invitations.length === 0) {
    return null;
  }
  return /* @__PURE__ */ a3("section", { class: "invitations", "aria-label": t3.invitations, children: [
    /* @__PURE__ */ a3("h2", { children: t3.invitations }),
    /* @__PURE__ */ a3("ul", { children: invitations.map(({ room, title = room, by }) => /* @__PURE__ */ a3("li", { children: [
      /* @__PURE__ */ a3("span", { class: "qr-title", children: title }),
      /* @__PURE__ */ a3("small", { children: t3.invitedBy(nameOf(by, by)) }),
      /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
        /* @__PURE__ */ a3(
          "button",
          {
            class: "qr-main",
            type: "button",
            "aria-label": t3.joinRoom(title),
            onClick: () => void runAction(async () => {
              await chat.join(room);
              navigate({ page: "room", room });
            }),
            children: t3.join
          }
        ),
        /* @__PURE__ */ a3(
          "button",
          {
            type: "button",
            "aria-label": t3.declineRoom(title),
            onClick: () => void runAction(() => chat.decline(room)),
            children: t3.decline
          }
        )
      ] })
    ] }, room)) })
  ] });
}

// src/rooms/members-panel.tsx
function MembersPanel({ room, members }) {
  const { kind, muted = false } = room.summary;
  const submit = (event) => {
    event.preventDefault();
    const form = event.currentTarget;
    const user = fieldValue(form, "user").trim();
    void invite(room.name, user).then(() => {
      form.reset();
    });
  };
  const write = (user) => void runAction(async () => {
    const { name } = await chat.direct(user);
    navigate({ page: "room", room: name });
  });
  const leave = () => {
    const onConfirm = () => void runAction(() => room.leave());
    open(/* @__PURE__ */ a3(Confirm, { question: t3.leaveQuestion(titleOf(room)), confirmLabel: t3.leave, onConfirm }));
  };
  return /* @__PURE__ */ a3(SidePanel, { room, title: t3.peopleHere, children: [
    kind !== "direct" && canModerate(room) && /* @__PURE__ */ a3("form", { class: "beside", onSubmit: submit, children: [
      /* @__PURE__ */ a3("label", { children: [
        t3.inviteWhom,
        /* @__PURE__ */ a3("input", { name: "user", required: true, autocomplete: "off", autocapitalize: "none", spellcheck: false })
      ] }),
      /* @__PURE__ */ a3("button", { type: "submit", children: t3.invite })
    ] }),
    /* @__PURE__ */ a3("ul", { class: "people qr-scroll-area", children: members.map(({ user, role }) => /* @__PURE__ */ a3("li", { children: [
      /* @__PURE__ */ a3("span", { class: "qr-with-presence", children: [
        /* @__PURE__ */ a3(UserAvatar, { user, fallback: user }),
        /* @__PURE__ */ a3(Presence, { user })
      ] }),
      /* @__PURE__ */ a3(UserName, { user }),
      /* @__PURE__ */ a3("small", { children: t3.roles[role] }),
      user !== chat.me?.user && kind !== "direct" && /* @__PURE__ */ a3(
        "button",
        {
          class: "qr-link",
          type: "button",
          "aria-label": t3.writeTo(nameOf(user, user)),
          onClick: () => {
            write(user);
          },
          children: t3.write
        }
      )
    ] }, user)) }),
    /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
      /* @__PURE__ */ a3("button", { type: "button", onClick: () => void runAction(() => room.mute(!muted)), children: muted ? t3.unmute : t3.mute }),
      /* @__PURE__ */ a3("button", { type: "button", onClick: leave, children: t3.leave })
    ] })
  ] });
}

// src/rooms/room-view.tsx
function RoomView({ name, side, at: at2 }) {
  useStore(chat);
  const room = chat.room(name);
  return room ? /* @__PURE__ */ a3(OpenRoom, { room, side, at: at2 }, room.summary.id) : /* @__PURE__ */ a3(ClosedRoom, { name }, name);
}
function ClosedRoom({ name }) {
  const [problem, setProblem] = s2(void 0);
  y2(() => {
    chat.open(name).catch(setProblem);
  }, [name]);
  const code = problem instanceof QuorateError ? problem.code : void 0;
  const mayJoin = code === "not_a_member";
  return /* @__PURE__ */ a3("main", { class: "empty", "aria-label": name, children: [
    /* @__PURE__ */ a3("p", { children: problem === void 0 ? t3.loading : mayJoin ? t3.notInRoom(name) : code === "not_found" ? t3.noSuchRoom(name) : errorText2(problem) }),
    problem !== void 0 && /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
      /* @__PURE__ */ a3("a", { class: "button", href: hrefOf({ page: "home" }), children: t3.back }),
      mayJoin && /* @__PURE__ */ a3("button", { class: "qr-main", type: "button", onClick: () => void runAction(() => chat.join(name)), children: t3.join })
    ] })
  ] });
}
function OpenRoom({ room, side, at: at2 }) {
  useStore(room);
  const members = useMembers(room);
  y2(() => {
    ui.state.watchPresence(members.map(({ user }) => user));
  }, [members]);
  const title = titleOf(room);
  const { threadUnread, threadMentions } = room;
  const threadNews = [
    ...threadUnread > 0 ? [t3.unreadReplies(threadUnread)] : [],
    ...threadMentions > 0 ? [t3.mentions(threadMentions)] : []
  ];
  const hasAllMembers = members.length > 0 && members.length < MEMBERS_MAX;
  const here = { page: "room", room: room.name };
  const toggle = (to) => hrefOf({ ...here, side: side === to ? void 0 : to });
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3("main", { class: "qr-pane qr-conversation", "aria-label": title, children: [
      /* @__PURE__ */ a3("header", { class: "qr-header", children: [
        /* @__PURE__ */ a3("a", { class: "qr-plain back", href: hrefOf({ page: "home" }), "aria-label": t3.back, children: /* @__PURE__ */ a3(Icon, { name: "back" }) }),
        /* @__PURE__ */ a3(RoomAvatar, { room }),
        /* @__PURE__ */ a3("div", { class: "qr-title", children: [
          /* @__PURE__ */ a3("h1", { children: title }),
          /* @__PURE__ */ a3("small", { children: room.peer === void 0 ? t3.members(hasAllMembers ? members.length : room.summary.member_count) : t3[chat.presence(room.peer)?.state ?? "offline"] })
        ] }),
        /* @__PURE__ */ a3(
          "a",
          {
            class: "qr-plain",
            href: hrefOf({ page: "search", query: { room: room.name } }),
            "aria-label": t3.searchHere,
            title: t3.searchHere,
            children: /* @__PURE__ */ a3(Icon, { name: "find" })
          }
        ),
        /* @__PURE__ */ a3(
          "a",
          {
            class: "qr-plain",
            href: toggle("threads"),
            "aria-label": threadNews.length > 0 ? `${t3.threads}: ${threadNews.join(", ")}` : t3.threads,
            title: t3.threads,
            children: [
              /* @__PURE__ */ a3(Icon, { name: "thread" }),
              /* @__PURE__ */ a3(ThreadBadges, { unread: threadUnread, mentions: threadMentions, following: true })
            ]
          }
        ),
        /* @__PURE__ */ a3("a", { class: "qr-plain", href: toggle("people"), "aria-label": t3.peopleHere, title: t3.peopleHere, children: /* @__PURE__ */ a3(Icon, { name: "people" }) })
      ] }),
      /* @__PURE__ */ a3(MessageList, { room, at: typeof side === "number" ? void 0 : at2 }),
      /* @__PURE__ */ a3(Typing, { names: room.typing }),
      /* @__PURE__ */ a3(Composer, { room, members, autoFocus: true })
    ] }),
    side === "people" && /* @__PURE__ */ a3(MembersPanel, { room, members }),
    side === "threads" && /* @__PURE__ */ a3(ThreadList2, { room }),
    typeof side === "number" && /* @__PURE__ */ a3(Thread2, { room, seq: side, at: at2, members }, side)
  ] });
}

// src/search/results.ts
var PAUSE_MS = 250;
var PAGE3 = 25;
var keyOf2 = ({ room, message }) => `${room}/${message.seq}`;
function useResults(query) {
  const [state, setState] = s2({});
  const request = _2(void 0);
  const pause = _2(void 0);
  const words = query.q?.trim() ?? "";
  const stop = () => {
    clearTimeout(pause.current);
    request.current?.abort();
  };
  const load = (before) => {
    stop();
    if (words === "") {
      return;
    }
    request.current = new AbortController();
    const { signal } = request.current;
    setState({ found: before, isLoading: true });
    void chat.search(words, { ...optionsOf(query), cursor: before?.next_cursor, signal }).then(
      (page) => ({ found: before ? appendPage(before, page) : page }),
      (error) => (
        // A partly typed sender name gives `not_found`. Show that as no results.
        error instanceof QuorateError && error.code === "not_found" ? { found: { results: [], complete: true } } : { found: before, problem: errorText2(error) }
      )
    ).then((next) => {
      if (!signal.aborted) {
        setState(next);
      }
    });
  };
  d2(() => {
    setState({ isLoading: words !== "" });
    pause.current = setTimeout(load, PAUSE_MS);
    return stop;
  }, [JSON.stringify(query)]);
  return { ...state, load };
}
function appendPage(before, page) {
  const results = new Map([...before.results, ...page.results].map((result) => [keyOf2(result), result]));
  return { ...page, results: [...results.values()], complete: before.complete && page.complete };
}
function optionsOf({ room, sender = "", from, to, order }) {
  return {
    room,
    sender: sender.trim().replace(/^@/, "") || void 0,
    after: localTime(from, "00:00:00"),
    before: localTime(to, "24:00:00"),
    order: order === "newest" ? order : "best",
    limit: PAGE3
  };
}
function localTime(day, time) {
  const date = /* @__PURE__ */ new Date(`${day}T${time}`);
  return day !== void 0 && date.getTime() > 0 ? date : void 0;
}

// src/search/view.tsx
var SHOWN_MAX2 = 500;
function SearchView({ query }) {
  const words = _2(null);
  const list = _2(null);
  const { found, isLoading = false, problem, load } = useResults(query);
  const [hasFilters] = s2(!isTouchDevice() || Object.keys(query).some((name) => name !== "q"));
  const results = found?.results ?? [];
  const hasMore = found?.next_cursor !== void 0;
  const rooms = /* @__PURE__ */ new Set([...chat.rooms.map(({ name }) => name), ...query.room === void 0 ? [] : [query.room]]);
  d2(() => {
    if (!isTouchDevice() || query.q === void 0) {
      words.current?.focus();
    }
  }, []);
  const field = (name) => ({
    value: query[name] ?? "",
    onInput: ({ currentTarget }) => {
      replace({ page: "search", query: { ...query, [name]: currentTarget.value } });
    }
  });
  const count = results.length === 0 && !hasMore ? t3.nothingFound : t3.resultCount(results.length);
  return /* @__PURE__ */ a3("main", { class: "search", "aria-label": t3.search, children: [
    /* @__PURE__ */ a3("header", { class: "qr-header", children: [
      /* @__PURE__ */ a3(
        "a",
        {
          class: "qr-plain back",
          href: hrefOf(query.room === void 0 ? { page: "home" } : { page: "room", room: query.room }),
          "aria-label": t3.back,
          children: /* @__PURE__ */ a3(Icon, { name: "back" })
        }
      ),
      /* @__PURE__ */ a3("h1", { class: "qr-visually-hidden", children: t3.search }),
      /* @__PURE__ */ a3(
        "input",
        {
          ref: words,
          id: "search",
          type: "search",
          maxLength: 256,
          enterKeyHint: "search",
          "aria-label": t3.search,
          placeholder: t3.search,
          ...field("q"),
          onKeyDown: (event) => {
            if (event.key === "Enter" && !isComposing(event)) {
              load();
            } else if (event.key === "ArrowDown" && !isComposing(event) && !event.altKey) {
              event.preventDefault();
              list.current?.querySelector("a")?.focus();
            }
          }
        }
      )
    ] }),
    /* @__PURE__ */ a3("div", { class: "qr-scroll-area", children: [
      /* @__PURE__ */ a3("details", { open: hasFilters, children: [
        /* @__PURE__ */ a3("summary", { children: t3.filters }),
        /* @__PURE__ */ a3("div", { class: "filters", children: [
          /* @__PURE__ */ a3("label", { children: [
            t3.inRoom,
            /* @__PURE__ */ a3("select", { ...field("room"), children: [
              /* @__PURE__ */ a3("option", { value: "", children: t3.allRooms }),
              [...rooms].sort().map((name) => /* @__PURE__ */ a3("option", { value: name, children: roomTitle(name) }, name))
            ] })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            t3.fromSender,
            /* @__PURE__ */ a3("input", { autocapitalize: "none", autocomplete: "off", ...field("sender") })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            t3.firstDay,
            /* @__PURE__ */ a3("input", { type: "date", ...field("from") })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            t3.lastDay,
            /* @__PURE__ */ a3("input", { type: "date", ...field("to") })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            t3.order,
            /* @__PURE__ */ a3("select", { ...field("order"), children: [
              /* @__PURE__ */ a3("option", { value: "", children: t3.bestFirst }),
              /* @__PURE__ */ a3("option", { value: "newest", children: t3.newestFirst })
            ] })
          ] })
        ] })
      ] }),
      found?.complete === false && /* @__PURE__ */ a3("p", { class: "incomplete", role: "alert", children: [
        t3.incomplete,
        " ",
        /* @__PURE__ */ a3(
          "button",
          {
            class: "qr-link",
            type: "button",
            onClick: () => {
              load();
            },
            children: t3.retry
          }
        )
      ] }),
      /* @__PURE__ */ a3("ol", { ref: list, class: "results", "aria-label": t3.results, onKeyDown: moveFocus, onFocusIn: updateTabStop, children: results.map((result, index) => /* @__PURE__ */ a3(Result, { result, isTabStop: index === 0 }, keyOf2(result))) }),
      /* @__PURE__ */ a3("p", { class: "qr-hint", children: [
        /* @__PURE__ */ a3("span", { role: "status", children: problem ?? (isLoading ? t3.searching : found ? count : t3.searchHint) }),
        " ",
        hasMore && results.length >= SHOWN_MAX2 ? t3.narrowSearch : (hasMore || problem !== void 0) && /* @__PURE__ */ a3(
          "button",
          {
            class: "qr-link",
            type: "button",
            onClick: () => {
              load(found);
            },
            children: problem === void 0 ? t3.moreResults : t3.retry
          }
        )
      ] })
    ] })
  ] });
}
function Result({
  result: { room, message, excerpt },
  isTabStop
}) {
  const { seq, thread, sender, sender_id, sent_at } = message;
  return /* @__PURE__ */ a3("li", { children: /* @__PURE__ */ a3("a", { href: hrefOf({ page: "room", room, side: thread, at: seq }), tabIndex: isTabStop ? 0 : -1, "data-item": true, children: [
    /* @__PURE__ */ a3(UserAvatar, { user: sender_id, fallback: sender }),
    /* @__PURE__ */ a3("p", { children: [
      /* @__PURE__ */ a3("strong", { children: nameOf(sender_id, sender) }),
      " ",
      /* @__PURE__ */ a3("small", { children: [
        roomTitle(room),
        " · ",
        thread !== void 0 && `${t3.thread} · `,
        /* @__PURE__ */ a3("time", { dateTime: sent_at, title: fullTimeOf(sent_at), children: [
          dayOf(sent_at),
          " ",
          timeOf2(sent_at)
        ] })
      ] })
    ] }),
    /* @__PURE__ */ a3("p", { class: "excerpt", children: excerpt.length === 0 ? summaryOf(message) : excerpt.map(({ text, match }) => match ? /* @__PURE__ */ a3("mark", { children: text }) : text) })
  ] }) });
}
function roomTitle(name) {
  const room = chat.room(name);
  return room ? titleOf(room) : name;
}

// src/rooms/find.tsx
var PAUSE_MS2 = 200;
var FOUND_MAX = 20;
var PAGES_MAX = 20;
async function find(text, signal) {
  const rooms = [];
  const named = text === "" ? void 0 : chat.quorate.get("/v1/users", { query: { q: text, limit: FOUND_MAX }, signal });
  const people = named?.then(({ users }) => users).catch(() => []);
  let cursor;
  for (let page = 0; page < PAGES_MAX && rooms.length < FOUND_MAX; page += 1) {
    const query = { public: "true", limit: 100, cursor, ...text === "" ? {} : { q: text } };
    const response = await chat.quorate.get("/v1/rooms", { query, signal }).catch((error) => {
      if (error instanceof QuorateError && error.code === "forbidden") {
        return { rooms: [], next_cursor: void 0 };
      }
      throw error;
    });
    rooms.push(...response.rooms.filter(({ room }) => !chat.room(room)));
    cursor = response.next_cursor;
    if (cursor === void 0) {
      break;
    }
  }
  return { rooms: rooms.slice(0, FOUND_MAX), people: await people ?? [] };
}
function Find({ isOpen, setIsOpen }) {
  const field = _2(null);
  const [text, setText] = s2("");
  const [found, setFound] = s2(void 0);
  const searchText = text.trim();
  y2(() => {
    setFound(void 0);
    if (!isOpen) {
      return;
    }
    const search2 = new AbortController();
    const timer = setTimeout(
      () => {
        find(searchText, search2.signal).then(setFound, (error) => {
          if (!search2.signal.aborted) {
            setFound(errorText2(error));
          }
        });
      },
      searchText === "" ? 0 : PAUSE_MS2
    );
    return () => {
      clearTimeout(timer);
      search2.abort();
    };
  }, [searchText, isOpen]);
  const close2 = () => {
    setText("");
    setIsOpen(false);
  };
  const leave = ({ currentTarget, relatedTarget }) => {
    if (searchText === "" && relatedTarget instanceof Node && !currentTarget.contains(relatedTarget)) {
      close2();
    }
  };
  const handleKeyDown = (event) => {
    if (isComposing(event)) {
      return;
    }
    if (event.key === "Escape") {
      event.preventDefault();
      field.current?.blur();
      close2();
    } else if (event.key === "ArrowDown" && event.target === field.current) {
      event.preventDefault();
      event.currentTarget.querySelector("[data-item]")?.focus();
    } else {
      moveFocus(event);
    }
  };
  const open2 = (work) => {
    void runAction(async () => {
      const room = await work();
      close2();
      navigate({ page: "room", room: room.name });
    });
  };
  const needle = searchText.toLowerCase();
  const own = needle === "" ? [] : chat.rooms.filter((room) => matchesAny(needle, room.name, titleOf(room)));
  const { rooms, people } = typeof found === "object" ? found : { rooms: [], people: [] };
  return /* @__PURE__ */ a3("search", { class: isOpen ? "find is-open" : "find", onKeyDown: handleKeyDown, onFocusOut: leave, children: [
    /* @__PURE__ */ a3(
      "input",
      {
        ref: field,
        id: "find",
        type: "search",
        "aria-label": t3.find,
        placeholder: t3.find,
        value: text,
        onFocus: () => {
          setIsOpen(true);
        },
        onInput: ({ currentTarget }) => {
          setText(currentTarget.value);
        }
      }
    ),
    isOpen && /* @__PURE__ */ a3("div", { class: "qr-scroll-area", children: [
      own.length > 0 && /* @__PURE__ */ a3("section", { "aria-label": t3.yourRooms, children: [
        /* @__PURE__ */ a3("h2", { children: t3.yourRooms }),
        /* @__PURE__ */ a3("ul", { class: "rooms", onClick: close2, children: own.slice(0, FOUND_MAX).map((room) => /* @__PURE__ */ a3("li", { children: /* @__PURE__ */ a3(RoomLink, { room }) }, room.name)) })
      ] }),
      people.length > 0 && /* @__PURE__ */ a3("section", { "aria-label": t3.people, children: [
        /* @__PURE__ */ a3("h2", { children: t3.people }),
        people.map(({ id, user, display_name }) => /* @__PURE__ */ a3(
          "button",
          {
            class: "found",
            type: "button",
            "data-item": true,
            "aria-label": t3.writeTo(display_name),
            onClick: () => {
              open2(() => chat.direct(user));
            },
            children: [
              /* @__PURE__ */ a3(UserAvatar, { user: id, fallback: display_name }),
              /* @__PURE__ */ a3("span", { class: "qr-title", children: display_name }),
              /* @__PURE__ */ a3("small", { children: [
                "@",
                user
              ] })
            ]
          },
          id
        ))
      ] }),
      rooms.length > 0 && /* @__PURE__ */ a3("section", { "aria-label": t3.openRooms, children: [
        /* @__PURE__ */ a3("h2", { children: t3.openRooms }),
        rooms.map(({ room, title = room, member_count }) => /* @__PURE__ */ a3(
          "button",
          {
            class: "found",
            type: "button",
            "data-item": true,
            "aria-label": t3.joinRoom(title),
            onClick: () => {
              open2(() => chat.join(room));
            },
            children: [
              /* @__PURE__ */ a3("span", { class: "qr-title", children: title }),
              /* @__PURE__ */ a3("small", { children: t3.members(member_count) }),
              /* @__PURE__ */ a3("span", { class: "action", children: t3.join })
            ]
          },
          room
        ))
      ] }),
      /* @__PURE__ */ a3("p", { class: "qr-hint", role: "status", children: [
        typeof found === "string" ? found : found === void 0 ? t3.searching : "",
        typeof found === "object" && own.length + people.length + rooms.length === 0 && t3.nothingFound
      ] })
    ] })
  ] });
}
function matchesAny(needle, ...names) {
  return names.some((name) => name.toLowerCase().includes(needle));
}

// src/rooms/new-room.tsx
function roomOf(form) {
  const title = fieldValue(form, "title").trim();
  const room = title.toLowerCase().replace(/[\s/]+/gu, "-");
  const kind = fieldValue(form, "kind") === "public" ? "public" : "group";
  return { room, kind, ...title === room ? {} : { title } };
}
function NewRoom() {
  const [problem, setProblem] = s2("");
  const submit = async (event) => {
    event.preventDefault();
    const room = roomOf(event.currentTarget);
    const people = fieldValue(event.currentTarget, "people").split(/[\s,，、]+/u).filter((user) => user !== "");
    try {
      await chat.create(room);
    } catch (error) {
      setProblem(errorText2(error));
      return;
    }
    close();
    navigate({ page: "room", room: room.room });
    for (const user of people) {
      await invite(room.room, user);
    }
  };
  return /* @__PURE__ */ a3(Dialog, { title: t3.newRoom, children: /* @__PURE__ */ a3("form", { onSubmit: (event) => void submit(event), children: [
    /* @__PURE__ */ a3("label", { children: [
      t3.name,
      /* @__PURE__ */ a3("input", { name: "title", required: true, maxLength: 40, autocomplete: "off" })
    ] }),
    /* @__PURE__ */ a3("fieldset", { children: [
      /* @__PURE__ */ a3("legend", { children: t3.whoMayJoin }),
      /* @__PURE__ */ a3("label", { children: [
        /* @__PURE__ */ a3("input", { type: "radio", name: "kind", value: "public", defaultChecked: true }),
        " ",
        t3.everybody
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        /* @__PURE__ */ a3("input", { type: "radio", name: "kind", value: "group" }),
        " ",
        t3.onlyInvited
      ] })
    ] }),
    /* @__PURE__ */ a3("label", { children: [
      t3.inviteSeveral,
      /* @__PURE__ */ a3("input", { name: "people", autocomplete: "off", autocapitalize: "none", spellcheck: false })
    ] }),
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem }),
    /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
      /* @__PURE__ */ a3("button", { type: "button", onClick: close, children: t3.cancel }),
      /* @__PURE__ */ a3("button", { class: "qr-main", type: "submit", children: t3.create })
    ] })
  ] }) });
}

// src/account/export.tsx
var SAVE_MS = 6e4;
function ExportButton({ user }) {
  const [isBusy, setIsBusy] = s2(false);
  const [problem, setProblem] = s2("");
  const save = async () => {
    setProblem("");
    setIsBusy(true);
    try {
      const headers = { "content-type": "application/zip" };
      const zip = await new Response(await chat.quorate.exportUser(user), { headers }).blob();
      if (chat.me?.user === user) {
        const href = URL.createObjectURL(zip);
        Object.assign(document.createElement("a"), { href, download: "export.zip" }).click();
        setTimeout(() => {
          URL.revokeObjectURL(href);
        }, SAVE_MS);
      }
    } catch (error) {
      setProblem(errorText2(error));
    }
    setIsBusy(false);
  };
  return /* @__PURE__ */ a3($, { children: [
    /* @__PURE__ */ a3("button", { type: "button", "aria-disabled": isBusy, onClick: isBusy ? void 0 : () => void save(), children: isBusy ? t3.exporting : t3.exportData }),
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem })
  ] });
}

// src/account/avatar-picker.tsx
var SIDE2 = 256;
function AvatarPicker() {
  useStore(chat);
  const chooser = _2(null);
  const [isBusy, setIsBusy] = s2(false);
  const [problem, setProblem] = s2("");
  const { id, user = "" } = chat.me ?? {};
  const change = async (picture) => {
    setProblem("");
    setIsBusy(true);
    try {
      const avatar = picture ? (await chat.files.upload(await cropToSquare(picture))).id : null;
      await chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { avatar } });
    } catch (error) {
      setProblem(error instanceof DOMException ? t3.notAPicture : uploadErrorText(error));
    }
    setIsBusy(false);
  };
  return /* @__PURE__ */ a3("div", { class: "avatar-picker", children: [
    /* @__PURE__ */ a3(UserAvatar, { user: id, fallback: user }),
    /* @__PURE__ */ a3(
      "input",
      {
        ref: chooser,
        type: "file",
        accept: "image/*",
        hidden: true,
        disabled: isBusy,
        onChange: ({ currentTarget }) => {
          const picture = currentTarget.files?.[0];
          if (picture) {
            void change(picture);
          }
          currentTarget.value = "";
        }
      }
    ),
    /* @__PURE__ */ a3("button", { type: "button", "aria-disabled": isBusy, onClick: () => chooser.current?.click(), children: t3.chooseAvatar }),
    isBusy && /* @__PURE__ */ a3("progress", { "aria-label": t3.sending }),
    !isBusy && id !== void 0 && chat.person(id)?.avatar !== void 0 && /* @__PURE__ */ a3("button", { class: "qr-link", type: "button", onClick: () => void change(void 0), children: t3.removeAvatar }),
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem })
  ] });
}
async function cropToSquare(picture) {
  const bitmap = await createImageBitmap(picture);
  const side = Math.min(bitmap.width, bitmap.height);
  const canvas = new OffscreenCanvas(SIDE2, SIDE2);
  const context = canvas.getContext("2d");
  if (context) {
    context.fillStyle = "white";
    context.fillRect(0, 0, SIDE2, SIDE2);
    context.imageSmoothingQuality = "high";
    context.drawImage(bitmap, (bitmap.width - side) / 2, (bitmap.height - side) / 2, side, side, 0, 0, SIDE2, SIDE2);
  }
  bitmap.close();
  return canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 });
}

// src/push/device.ts
var KEY2 = "quorate.push";
var WORKER = "page/worker.js";
var SUBSCRIBE_MAX_MS = 2e4;
var UNSUBSCRIBE_MAX_MS = 2e3;
var canPush = "serviceWorker" in navigator && "PushManager" in window && localStore !== void 0;
var isPushEnabled = new Observable(false);
var deviceName = () => localStore?.getItem(KEY2) ?? void 0;
var ownPrefix = () => `browser-${chat.me?.id}-`;
async function subscribe() {
  const before = deviceName();
  const device2 = before ?? ownPrefix() + crypto.randomUUID().slice(0, 8);
  localStore?.setItem(KEY2, device2);
  try {
    const subscription = await withTimeout(SUBSCRIBE_MAX_MS, subscriptionFor(await chat.notifications.publicKey()));
    if (deviceName() === device2) {
      await register(device2, subscription.toJSON());
      isPushEnabled.value = deviceName() === device2;
    } else {
      await subscription.unsubscribe();
    }
  } catch (error) {
    if (before === void 0) {
      await unsubscribe();
    }
    throw error;
  }
}
async function register(device2, subscription) {
  try {
    await chat.notifications.setDevice(device2, subscription, { atLeastOnce: true });
  } catch (error) {
    if (!(error instanceof QuorateError) || error.status !== 400 && error.status !== 409) {
      throw error;
    }
    await chat.notifications.setDevice(device2, subscription);
  }
}
async function unsubscribe() {
  const device2 = deviceName();
  isPushEnabled.value = false;
  if (device2 === void 0) {
    return;
  }
  localStore?.removeItem(KEY2);
  await Promise.allSettled([
    withTimeout(UNSUBSCRIBE_MAX_MS, removeWorker()),
    ...device2.startsWith(ownPrefix()) ? [chat.notifications.removeDevice(device2, { deadlineMs: UNSUBSCRIBE_MAX_MS })] : []
  ]);
}
async function worker() {
  const registration = await navigator.serviceWorker.register(WORKER);
  const pending = registration.installing ?? registration.waiting;
  while (pending && !registration.active && pending.state !== "redundant") {
    await new Promise((changed) => {
      pending.addEventListener("statechange", changed, { once: true });
    });
  }
  return registration;
}
async function subscriptionFor(applicationServerKey) {
  const { pushManager } = await worker();
  const options = { userVisibleOnly: true, applicationServerKey };
  try {
    return await pushManager.subscribe(options);
  } catch (error) {
    if (!(error instanceof DOMException) || error.name !== "InvalidStateError") {
      throw error;
    }
    await (await pushManager.getSubscription())?.unsubscribe();
    return pushManager.subscribe(options);
  }
}
async function removeWorker() {
  const registration = await navigator.serviceWorker.getRegistration(WORKER);
  try {
    for (const notification of await registration?.getNotifications() ?? []) {
      notification.close();
    }
    await (await registration?.pushManager.getSubscription())?.unsubscribe();
  } finally {
    await registration?.unregister();
  }
}
function withTimeout(ms, work) {
  return new Promise((resolve, reject) => {
    setTimeout(reject, ms, new DOMException("the browser does not answer", "TimeoutError"));
    work.then(resolve, reject);
  });
}
var lastUserId;
function followSession() {
  const user = chat.status === "signed-out" ? null : chat.me?.id;
  if (user === void 0 || user === lastUserId) {
    return;
  }
  lastUserId = user;
  if (deviceName()?.startsWith(ownPrefix()) && Notification.permission === "granted") {
    isPushEnabled.value = true;
    subscribe().catch(() => void 0);
  } else {
    void unsubscribe();
  }
}
if (canPush) {
  chat.subscribe(followSession);
  navigator.serviceWorker.onmessage = ({ data }) => {
    navigate(parseRoute(String(data)));
  };
}

// src/push/rules.ts
function permits({ level, quiet_hours }, reason, now) {
  if (level === "nothing" || level === "mentions" && reason === "message") {
    return false;
  }
  if (!quiet_hours) {
    return true;
  }
  const { from, to, time_zone: timeZone } = quiet_hours;
  const time = now.toLocaleTimeString("en-GB", { timeZone, hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
  return from <= to ? time < from || time >= to : time < from && time >= to;
}

// src/push/notify.ts
var KEY3 = "quorate.notify";
var RULES_CACHE_MS = 6e4;
var MESSAGE_AGE_MAX_MS = 36e5;
var canNotify = "Notification" in window;
var isNotifyEnabled = new Observable(
  canNotify && Notification.permission === "granted" && localStore?.getItem(KEY3) === "yes"
);
async function setNotifyEnabled(wanted) {
  const isGranted = wanted && await requestPermission();
  localStore?.setItem(KEY3, isGranted ? "yes" : "no");
  isNotifyEnabled.value = isGranted;
  return isGranted || !wanted;
}
async function requestPermission() {
  return canNotify && await Notification.requestPermission() === "granted";
}
var cache;
function clearSettingsCache() {
  cache = void 0;
}
function settingsOf(user) {
  const before = cache?.user === user ? cache : void 0;
  if (before && before.until > Date.now()) {
    return before.settings;
  }
  const settings = Promise.all([chat.notifications.rules(), chat.quorate.get("/v1/me/blocked")]).then(
    ([rules, { blocked }]) => ({ rules, blocked }),
    () => before?.settings ?? { rules: { level: "mentions" }, blocked: [] }
  );
  cache = { user, until: Date.now() + RULES_CACHE_MS, settings };
  return settings;
}
async function isFollowed({ room, thread: seq }) {
  if (seq === void 0) {
    return false;
  }
  const page = chat.quorate.get("/v1/rooms/{room}/threads/{seq}", { path: { room, seq }, query: { limit: 1 } });
  return page.then(
    ({ following }) => following,
    () => false
  );
}
async function notify(message) {
  const { room: name, seq, thread, sender, sender_id, mentions } = message;
  const [room, { me: me2 }, text] = [chat.room(name), chat, summaryOf(message)];
  if (!isNotifyEnabled.value || document.hasFocus() || !room || !me2 || text === "" || sender_id === me2.id) {
    return;
  }
  const isMentioned = mentions === "room" || mentions?.includes(me2.user) === true;
  const isDirect = room.summary.kind === "direct";
  if (room.summary.muted === true || message.kind === "system" || Date.now() - Date.parse(message.sent_at) > MESSAGE_AGE_MAX_MS) {
    return;
  }
  const { rules, blocked } = await settingsOf(me2.id);
  const isForUser = isDirect || isMentioned || rules.level === "mentions" && await isFollowed(message);
  if (blocked.some(({ user }) => user === sender) || !permits(rules, isForUser ? "mention" : "message", /* @__PURE__ */ new Date())) {
    return;
  }
  const who = nameOf(sender_id, sender);
  const title = isDirect ? who : `${who} (${titleOf(room)})`;
  const route = { page: "room", room: name, side: thread, at: seq };
  const options = { body: text.slice(0, 200), icon: "page/icon.svg", tag: name, data: hrefOf(route) };
  try {
    const notification = new Notification(title, options);
    notification.onclick = () => {
      window.focus();
      navigate(route);
      notification.close();
    };
  } catch {
    await (await worker()).showNotification(title, options);
  }
}
chat.on("message", (message) => void notify(message));
chat.on("blocked", clearSettingsCache);

// src/push/settings.tsx
function NotificationSettings() {
  const [rules, setRules] = s2(t3.loading);
  y2(() => {
    void chat.notifications.rules().catch(errorText2).then(setRules);
  }, []);
  return /* @__PURE__ */ a3(Dialog, { title: t3.notifications, children: [
    /* @__PURE__ */ a3(ThisDevice, {}),
    typeof rules === "string" ? /* @__PURE__ */ a3("p", { class: "qr-hint", role: "status", children: rules }) : /* @__PURE__ */ a3(Rules, { stored: rules })
  ] });
}
function ThisDevice() {
  useStore(isNotifyEnabled);
  useStore(isPushEnabled);
  const [problem, setProblem] = s2("");
  const [wanted, setWanted] = s2(void 0);
  const notify2 = async (box) => {
    setProblem(await setNotifyEnabled(box.checked) ? "" : t3.notifyRefused);
    box.checked = isNotifyEnabled.value;
  };
  const push = async (box) => {
    if (wanted !== void 0) {
      box.checked = wanted;
      return;
    }
    setProblem("");
    setWanted(box.checked);
    try {
      if (!box.checked) {
        await unsubscribe();
      } else if (await requestPermission()) {
        await subscribe();
        await setNotifyEnabled(true);
      } else {
        setProblem(t3.notifyRefused);
      }
    } catch (error) {
      setProblem(error instanceof DOMException ? t3.pushFailed : errorText2(error));
    }
    setWanted(void 0);
  };
  return /* @__PURE__ */ a3("fieldset", { class: "options", children: [
    /* @__PURE__ */ a3("legend", { children: t3.onThisDevice }),
    /* @__PURE__ */ a3("label", { children: [
      /* @__PURE__ */ a3(
        "input",
        {
          type: "checkbox",
          checked: isNotifyEnabled.value,
          onChange: ({ currentTarget }) => void notify2(currentTarget)
        }
      ),
      t3.notify
    ] }),
    /* @__PURE__ */ a3("label", { children: [
      /* @__PURE__ */ a3(
        "input",
        {
          type: "checkbox",
          checked: wanted ?? isPushEnabled.value,
          disabled: !canPush,
          onChange: ({ currentTarget }) => void push(currentTarget)
        }
      ),
      t3.pushHere
    ] }),
    /* @__PURE__ */ a3("small", { role: "status", children: canPush ? wanted !== void 0 && t3.connecting : t3.noPush }),
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem })
  ] });
}
function Rules({ stored }) {
  const here = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const [level, setLevel] = s2(stored.level);
  const [isQuiet, setIsQuiet] = s2(stored.quiet_hours !== void 0);
  const [hours, setHours] = s2(stored.quiet_hours ?? { from: "22:00", to: "07:00", time_zone: here });
  const [status, setStatus] = s2({});
  const zones = [.../* @__PURE__ */ new Set([here, hours.time_zone, ...Intl.supportedValuesOf("timeZone")])].sort();
  const save = async () => {
    if (isQuiet && hours.from === hours.to) {
      setStatus({ problem: t3.sameTimes });
      return;
    }
    try {
      setStatus({ done: t3.sending });
      await chat.notifications.setRules({ level, quiet_hours: isQuiet ? hours : void 0 });
      clearSettingsCache();
      setStatus({ done: t3.saved });
    } catch (error) {
      setStatus({ problem: errorText2(error) });
    }
  };
  const field = (name) => ({
    value: hours[name],
    required: true,
    onInput: ({ currentTarget }) => {
      setHours({ ...hours, [name]: currentTarget.value });
    }
  });
  return /* @__PURE__ */ a3(
    "form",
    {
      onChange: () => {
        setStatus({});
      },
      onSubmit: (event) => {
        event.preventDefault();
        void save();
      },
      children: [
        /* @__PURE__ */ a3("fieldset", { class: "options", children: [
          /* @__PURE__ */ a3("legend", { children: t3.notifyOf }),
          ["all", "mentions", "nothing"].map((one) => /* @__PURE__ */ a3("label", { children: [
            /* @__PURE__ */ a3(
              "input",
              {
                type: "radio",
                name: "level",
                checked: one === level,
                onChange: () => {
                  setLevel(one);
                }
              }
            ),
            t3.levels[one]
          ] }, one))
        ] }),
        /* @__PURE__ */ a3("div", { class: "options", children: [
          /* @__PURE__ */ a3("label", { children: [
            /* @__PURE__ */ a3(
              "input",
              {
                type: "checkbox",
                checked: isQuiet,
                onChange: ({ currentTarget }) => {
                  setIsQuiet(currentTarget.checked);
                }
              }
            ),
            t3.quietHours
          ] }),
          isQuiet && /* @__PURE__ */ a3("div", { class: "quiet-hours", children: [
            /* @__PURE__ */ a3("label", { children: [
              t3.quietFrom,
              /* @__PURE__ */ a3("input", { type: "time", ...field("from") })
            ] }),
            /* @__PURE__ */ a3("label", { children: [
              t3.quietTo,
              /* @__PURE__ */ a3("input", { type: "time", ...field("to") })
            ] }),
            /* @__PURE__ */ a3("label", { children: [
              t3.timeZone,
              /* @__PURE__ */ a3("select", { ...field("time_zone"), children: zones.map((zone) => /* @__PURE__ */ a3("option", { value: zone, children: zone }, zone)) })
            ] })
          ] })
        ] }),
        /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: status.problem }),
        /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
          /* @__PURE__ */ a3("small", { class: "saved", role: "status", children: status.done }),
          /* @__PURE__ */ a3("button", { class: "qr-main", type: "submit", children: t3.save })
        ] })
      ]
    }
  );
}

// src/account/methods.ts
var device = navigator.userAgent.replace(/^Mozilla\/5\.0 /, "").slice(0, 128);
async function signInOrResume() {
  const ticket = takeTicket();
  return ticket ? chat.signIn({ ...ticket, device }) : chat.resume();
}
function useMethods() {
  const [methods, setMethods] = s2();
  y2(() => {
    let isWanted = true;
    const load = () => {
      chat.quorate.signInMethods().then(setMethods, (error) => {
        if (isWanted && error instanceof QuorateError && error.retryable) {
          load();
        }
      });
    };
    load();
    return () => {
      isWanted = false;
    };
  }, []);
  return methods;
}
function canUsePasskeys(methods) {
  const domain = methods?.passkey_domain;
  return domain !== void 0 && "PublicKeyCredential" in window && `.${location.hostname}`.endsWith(`.${domain}`);
}
function failureText(error, wrong) {
  if (error instanceof DOMException && error.name === "NotAllowedError") {
    return t3.passkeyFailed;
  }
  if (error instanceof DOMException && error.name === "InvalidStateError") {
    return t3.passkeyKnown;
  }
  if (error instanceof QuorateError && error.outcome === "unknown") {
    return t3.answerLost;
  }
  if (error instanceof QuorateError && error.cause === void 0 && !error.retryable) {
    return ([401, 403].includes(error.status) ? wrong : void 0) ?? t3.failed(error.detail);
  }
  return errorText2(error);
}

// src/account/fields.tsx
function CodeField({ label }) {
  const field = _2(null);
  d2(() => field.current?.focus(), []);
  return /* @__PURE__ */ a3("label", { children: [
    label,
    /* @__PURE__ */ a3("input", { ref: field, name: "code", required: true, maxLength: 64, autocomplete: "one-time-code", spellcheck: false })
  ] });
}
function PasskeyAddress({ methods }) {
  if (methods?.passkey_domain === void 0 || canUsePasskeys(methods)) {
    return null;
  }
  return /* @__PURE__ */ a3("p", { children: [
    t3.passkeysAt,
    " ",
    /* @__PURE__ */ a3("a", { href: methods.public_url, children: methods.public_url })
  ] });
}

// node_modules/uqr/dist/index.mjs
var QrCodeDataType = /* @__PURE__ */ ((QrCodeDataType2) => {
  QrCodeDataType2[QrCodeDataType2["Border"] = -1] = "Border";
  QrCodeDataType2[QrCodeDataType2["Data"] = 0] = "Data";
  QrCodeDataType2[QrCodeDataType2["Function"] = 1] = "Function";
  QrCodeDataType2[QrCodeDataType2["Position"] = 2] = "Position";
  QrCodeDataType2[QrCodeDataType2["Timing"] = 3] = "Timing";
  QrCodeDataType2[QrCodeDataType2["Alignment"] = 4] = "Alignment";
  return QrCodeDataType2;
})(QrCodeDataType || {});
var LOW = [0, 1];
var MEDIUM = [1, 0];
var QUARTILE = [2, 3];
var HIGH = [3, 2];
var EccMap = {
  L: LOW,
  M: MEDIUM,
  Q: QUARTILE,
  H: HIGH
};
var NUMERIC_REGEX = /^\d*$/;
var ALPHANUMERIC_REGEX = /^[A-Z0-9 $%*+./:-]*$/;
var ALPHANUMERIC_CHARSET = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ $%*+-./:";
var MIN_VERSION = 1;
var MAX_VERSION = 40;
var PENALTY_N1 = 3;
var PENALTY_N2 = 3;
var PENALTY_N3 = 40;
var PENALTY_N4 = 10;
var ECC_CODEWORDS_PER_BLOCK = [
  // Version: (note that index 0 is for padding, and is set to an illegal value)
  // 0,  1,  2,  3,  4,  5,  6,  7,  8,  9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40    Error correction level
  [-1, 7, 10, 15, 20, 26, 18, 20, 24, 30, 18, 20, 24, 26, 30, 22, 24, 28, 30, 28, 28, 28, 28, 30, 30, 26, 28, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30],
  // Low
  [-1, 10, 16, 26, 18, 24, 16, 18, 22, 22, 26, 30, 22, 22, 24, 24, 28, 28, 26, 26, 26, 26, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28, 28],
  // Medium
  [-1, 13, 22, 18, 26, 18, 24, 18, 22, 20, 24, 28, 26, 24, 20, 30, 24, 28, 28, 26, 30, 28, 30, 30, 30, 30, 28, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30],
  // Quartile
  [-1, 17, 28, 22, 16, 22, 28, 26, 26, 24, 28, 24, 28, 22, 24, 24, 30, 28, 28, 26, 28, 30, 24, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30, 30]
  // High
];
var NUM_ERROR_CORRECTION_BLOCKS = [
  // Version: (note that index 0 is for padding, and is set to an illegal value)
  // 0, 1, 2, 3, 4, 5, 6, 7, 8, 9,10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40    Error correction level
  [-1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 4, 4, 6, 6, 6, 6, 7, 8, 8, 9, 9, 10, 12, 12, 12, 13, 14, 15, 16, 17, 18, 19, 19, 20, 21, 22, 24, 25],
  // Low
  [-1, 1, 1, 1, 2, 2, 4, 4, 4, 5, 5, 5, 8, 9, 9, 10, 10, 11, 13, 14, 16, 17, 17, 18, 20, 21, 23, 25, 26, 28, 29, 31, 33, 35, 37, 38, 40, 43, 45, 47, 49],
  // Medium
  [-1, 1, 1, 2, 2, 4, 4, 6, 6, 8, 8, 8, 10, 12, 16, 12, 17, 16, 18, 21, 20, 23, 23, 25, 27, 29, 34, 34, 35, 38, 40, 43, 45, 48, 51, 53, 56, 59, 62, 65, 68],
  // Quartile
  [-1, 1, 1, 2, 4, 4, 4, 5, 6, 8, 8, 11, 11, 16, 16, 18, 16, 19, 21, 25, 25, 25, 34, 30, 32, 35, 37, 40, 42, 45, 48, 51, 54, 57, 60, 63, 66, 70, 74, 77, 81]
  // High
];
var QrCode = class {
  /* -- Constructor (low level) and fields -- */
  // Creates a new QR Code with the given version number,
  // error correction level, data codeword bytes, and mask number.
  // This is a low-level API that most users should not use directly.
  // A mid-level API is the encodeSegments() function.
  constructor(version, ecc, dataCodewords, msk) {
    this.version = version;
    this.ecc = ecc;
    if (version < MIN_VERSION || version > MAX_VERSION)
      throw new RangeError("Version value out of range");
    if (msk < -1 || msk > 7)
      throw new RangeError("Mask value out of range");
    this.size = version * 4 + 17;
    const row = Array.from({ length: this.size }).fill(false);
    for (let i3 = 0; i3 < this.size; i3++) {
      this.modules.push(row.slice());
      this.types.push(row.map(() => 0));
    }
    this.drawFunctionPatterns();
    const allCodewords = this.addEccAndInterleave(dataCodewords);
    this.drawCodewords(allCodewords);
    if (msk === -1) {
      let minPenalty = 1e9;
      for (let i3 = 0; i3 < 8; i3++) {
        this.applyMask(i3);
        this.drawFormatBits(i3);
        const penalty = this.getPenaltyScore();
        if (penalty < minPenalty) {
          msk = i3;
          minPenalty = penalty;
        }
        this.applyMask(i3);
      }
    }
    this.mask = msk;
    this.applyMask(msk);
    this.drawFormatBits(msk);
  }
  /* -- Fields -- */
  // The width and height of this QR Code, measured in modules, between
  // 21 and 177 (inclusive). This is equal to version * 4 + 17.
  size;
  // The index of the mask pattern used in this QR Code, which is between 0 and 7 (inclusive).
  // Even if a QR Code is created with automatic masking requested (mask = -1),
  // the resulting object still has a mask value between 0 and 7.
  mask;
  // The modules of this QR Code (false = light, true = dark).
  // Immutable after constructor finishes. Accessed through getModule().
  modules = [];
  types = [];
  /* -- Accessor methods -- */
  // Returns the color of the module (pixel) at the given coordinates, which is false
  // for light or true for dark. The top left corner has the coordinates (x=0, y=0).
  // If the given coordinates are out of bounds, then false (light) is returned.
  getModule(x4, y3) {
    return x4 >= 0 && x4 < this.size && y3 >= 0 && y3 < this.size && this.modules[y3][x4];
  }
  /* -- Private helper methods for constructor: Drawing function modules -- */
  // Reads this object's version field, and draws and marks all function modules.
  drawFunctionPatterns() {
    for (let i3 = 0; i3 < this.size; i3++) {
      this.setFunctionModule(6, i3, i3 % 2 === 0, QrCodeDataType.Timing);
      this.setFunctionModule(i3, 6, i3 % 2 === 0, QrCodeDataType.Timing);
    }
    this.drawFinderPattern(3, 3);
    this.drawFinderPattern(this.size - 4, 3);
    this.drawFinderPattern(3, this.size - 4);
    const alignPatPos = this.getAlignmentPatternPositions();
    const numAlign = alignPatPos.length;
    for (let i3 = 0; i3 < numAlign; i3++) {
      for (let j4 = 0; j4 < numAlign; j4++) {
        if (!(i3 === 0 && j4 === 0 || i3 === 0 && j4 === numAlign - 1 || i3 === numAlign - 1 && j4 === 0))
          this.drawAlignmentPattern(alignPatPos[i3], alignPatPos[j4]);
      }
    }
    this.drawFormatBits(0);
    this.drawVersion();
  }
  // Draws two copies of the format bits (with its own error correction code)
  // based on the given mask and this object's error correction level field.
  drawFormatBits(mask) {
    const data = this.ecc[1] << 3 | mask;
    let rem = data;
    for (let i3 = 0; i3 < 10; i3++)
      rem = rem << 1 ^ (rem >>> 9) * 1335;
    const bits = (data << 10 | rem) ^ 21522;
    for (let i3 = 0; i3 <= 5; i3++)
      this.setFunctionModule(8, i3, getBit(bits, i3));
    this.setFunctionModule(8, 7, getBit(bits, 6));
    this.setFunctionModule(8, 8, getBit(bits, 7));
    this.setFunctionModule(7, 8, getBit(bits, 8));
    for (let i3 = 9; i3 < 15; i3++)
      this.setFunctionModule(14 - i3, 8, getBit(bits, i3));
    for (let i3 = 0; i3 < 8; i3++)
      this.setFunctionModule(this.size - 1 - i3, 8, getBit(bits, i3));
    for (let i3 = 8; i3 < 15; i3++)
      this.setFunctionModule(8, this.size - 15 + i3, getBit(bits, i3));
    this.setFunctionModule(8, this.size - 8, true);
  }
  // Draws two copies of the version bits (with its own error correction code),
  // based on this object's version field, iff 7 <= version <= 40.
  drawVersion() {
    if (this.version < 7)
      return;
    let rem = this.version;
    for (let i3 = 0; i3 < 12; i3++)
      rem = rem << 1 ^ (rem >>> 11) * 7973;
    const bits = this.version << 12 | rem;
    for (let i3 = 0; i3 < 18; i3++) {
      const color = getBit(bits, i3);
      const a7 = this.size - 11 + i3 % 3;
      const b2 = Math.floor(i3 / 3);
      this.setFunctionModule(a7, b2, color);
      this.setFunctionModule(b2, a7, color);
    }
  }
  // Draws a 9*9 finder pattern including the border separator,
  // with the center module at (x, y). Modules can be out of bounds.
  drawFinderPattern(x4, y3) {
    for (let dy = -4; dy <= 4; dy++) {
      for (let dx = -4; dx <= 4; dx++) {
        const dist = Math.max(Math.abs(dx), Math.abs(dy));
        const xx = x4 + dx;
        const yy = y3 + dy;
        if (xx >= 0 && xx < this.size && yy >= 0 && yy < this.size)
          this.setFunctionModule(xx, yy, dist !== 2 && dist !== 4, QrCodeDataType.Position);
      }
    }
  }
  // Draws a 5*5 alignment pattern, with the center module
  // at (x, y). All modules must be in bounds.
  drawAlignmentPattern(x4, y3) {
    for (let dy = -2; dy <= 2; dy++) {
      for (let dx = -2; dx <= 2; dx++) {
        this.setFunctionModule(
          x4 + dx,
          y3 + dy,
          Math.max(Math.abs(dx), Math.abs(dy)) !== 1,
          QrCodeDataType.Alignment
        );
      }
    }
  }
  // Sets the color of a module and marks it as a function module.
  // Only used by the constructor. Coordinates must be in bounds.
  setFunctionModule(x4, y3, isDark, type = QrCodeDataType.Function) {
    this.modules[y3][x4] = isDark;
    this.types[y3][x4] = type;
  }
  /* -- Private helper methods for constructor: Codewords and masking -- */
  // Returns a new byte string representing the given data with the appropriate error correction
  // codewords appended to it, based on this object's version and error correction level.
  addEccAndInterleave(data) {
    const ver = this.version;
    const ecl = this.ecc;
    if (data.length !== getNumDataCodewords(ver, ecl))
      throw new RangeError("Invalid argument");
    const numBlocks = NUM_ERROR_CORRECTION_BLOCKS[ecl[0]][ver];
    const blockEccLen = ECC_CODEWORDS_PER_BLOCK[ecl[0]][ver];
    const rawCodewords = Math.floor(getNumRawDataModules(ver) / 8);
    const numShortBlocks = numBlocks - rawCodewords % numBlocks;
    const shortBlockLen = Math.floor(rawCodewords / numBlocks);
    const blocks = [];
    const rsDiv = reedSolomonComputeDivisor(blockEccLen);
    for (let i3 = 0, k3 = 0; i3 < numBlocks; i3++) {
      const dat = data.slice(k3, k3 + shortBlockLen - blockEccLen + (i3 < numShortBlocks ? 0 : 1));
      k3 += dat.length;
      const ecc = reedSolomonComputeRemainder(dat, rsDiv);
      if (i3 < numShortBlocks)
        dat.push(0);
      blocks.push(dat.concat(ecc));
    }
    const result = [];
    for (let i3 = 0; i3 < blocks[0].length; i3++) {
      blocks.forEach((block, j4) => {
        if (i3 !== shortBlockLen - blockEccLen || j4 >= numShortBlocks)
          result.push(block[i3]);
      });
    }
    return result;
  }
  // Draws the given sequence of 8-bit codewords (data and error correction) onto the entire
  // data area of this QR Code. Function modules need to be marked off before this is called.
  drawCodewords(data) {
    if (data.length !== Math.floor(getNumRawDataModules(this.version) / 8))
      throw new RangeError("Invalid argument");
    let i3 = 0;
    for (let right = this.size - 1; right >= 1; right -= 2) {
      if (right === 6)
        right = 5;
      for (let vert = 0; vert < this.size; vert++) {
        for (let j4 = 0; j4 < 2; j4++) {
          const x4 = right - j4;
          const upward = (right + 1 & 2) === 0;
          const y3 = upward ? this.size - 1 - vert : vert;
          if (!this.types[y3][x4] && i3 < data.length * 8) {
            this.modules[y3][x4] = getBit(data[i3 >>> 3], 7 - (i3 & 7));
            i3++;
          }
        }
      }
    }
  }
  // XORs the codeword modules in this QR Code with the given mask pattern.
  // The function modules must be marked and the codeword bits must be drawn
  // before masking. Due to the arithmetic of XOR, calling applyMask() with
  // the same mask value a second time will undo the mask. A final well-formed
  // QR Code needs exactly one (not zero, two, etc.) mask applied.
  applyMask(mask) {
    if (mask < 0 || mask > 7)
      throw new RangeError("Mask value out of range");
    for (let y3 = 0; y3 < this.size; y3++) {
      for (let x4 = 0; x4 < this.size; x4++) {
        let invert;
        switch (mask) {
          case 0:
            invert = (x4 + y3) % 2 === 0;
            break;
          case 1:
            invert = y3 % 2 === 0;
            break;
          case 2:
            invert = x4 % 3 === 0;
            break;
          case 3:
            invert = (x4 + y3) % 3 === 0;
            break;
          case 4:
            invert = (Math.floor(x4 / 3) + Math.floor(y3 / 2)) % 2 === 0;
            break;
          case 5:
            invert = x4 * y3 % 2 + x4 * y3 % 3 === 0;
            break;
          case 6:
            invert = (x4 * y3 % 2 + x4 * y3 % 3) % 2 === 0;
            break;
          case 7:
            invert = ((x4 + y3) % 2 + x4 * y3 % 3) % 2 === 0;
            break;
          default:
            throw new Error("Unreachable");
        }
        if (!this.types[y3][x4] && invert)
          this.modules[y3][x4] = !this.modules[y3][x4];
      }
    }
  }
  // Calculates and returns the penalty score based on state of this QR Code's current modules.
  // This is used by the automatic mask choice algorithm to find the mask pattern that yields the lowest score.
  getPenaltyScore() {
    let result = 0;
    for (let y3 = 0; y3 < this.size; y3++) {
      let runColor = false;
      let runX = 0;
      const runHistory = [0, 0, 0, 0, 0, 0, 0];
      for (let x4 = 0; x4 < this.size; x4++) {
        if (this.modules[y3][x4] === runColor) {
          runX++;
          if (runX === 5)
            result += PENALTY_N1;
          else if (runX > 5)
            result++;
        } else {
          this.finderPenaltyAddHistory(runX, runHistory);
          if (!runColor)
            result += this.finderPenaltyCountPatterns(runHistory) * PENALTY_N3;
          runColor = this.modules[y3][x4];
          runX = 1;
        }
      }
      result += this.finderPenaltyTerminateAndCount(runColor, runX, runHistory) * PENALTY_N3;
    }
    for (let x4 = 0; x4 < this.size; x4++) {
      let runColor = false;
      let runY = 0;
      const runHistory = [0, 0, 0, 0, 0, 0, 0];
      for (let y3 = 0; y3 < this.size; y3++) {
        if (this.modules[y3][x4] === runColor) {
          runY++;
          if (runY === 5)
            result += PENALTY_N1;
          else if (runY > 5)
            result++;
        } else {
          this.finderPenaltyAddHistory(runY, runHistory);
          if (!runColor)
            result += this.finderPenaltyCountPatterns(runHistory) * PENALTY_N3;
          runColor = this.modules[y3][x4];
          runY = 1;
        }
      }
      result += this.finderPenaltyTerminateAndCount(runColor, runY, runHistory) * PENALTY_N3;
    }
    for (let y3 = 0; y3 < this.size - 1; y3++) {
      for (let x4 = 0; x4 < this.size - 1; x4++) {
        const color = this.modules[y3][x4];
        if (color === this.modules[y3][x4 + 1] && color === this.modules[y3 + 1][x4] && color === this.modules[y3 + 1][x4 + 1]) {
          result += PENALTY_N2;
        }
      }
    }
    let dark = 0;
    for (const row of this.modules)
      dark = row.reduce((sum, color) => sum + (color ? 1 : 0), dark);
    const total = this.size * this.size;
    const k3 = Math.ceil(Math.abs(dark * 20 - total * 10) / total) - 1;
    result += k3 * PENALTY_N4;
    return result;
  }
  /* -- Private helper functions -- */
  // Returns an ascending list of positions of alignment patterns for this version number.
  // Each position is in the range [0,177), and are used on both the x and y axes.
  // This could be implemented as lookup table of 40 variable-length lists of integers.
  getAlignmentPatternPositions() {
    if (this.version === 1) {
      return [];
    } else {
      const numAlign = Math.floor(this.version / 7) + 2;
      const step = this.version === 32 ? 26 : Math.ceil((this.version * 4 + 4) / (numAlign * 2 - 2)) * 2;
      const result = [6];
      for (let pos = this.size - 7; result.length < numAlign; pos -= step)
        result.splice(1, 0, pos);
      return result;
    }
  }
  // Can only be called immediately after a light run is added, and
  // returns either 0, 1, or 2. A helper function for getPenaltyScore().
  finderPenaltyCountPatterns(runHistory) {
    const n2 = runHistory[1];
    const core = n2 > 0 && runHistory[2] === n2 && runHistory[3] === n2 * 3 && runHistory[4] === n2 && runHistory[5] === n2;
    return (core && runHistory[0] >= n2 * 4 && runHistory[6] >= n2 ? 1 : 0) + (core && runHistory[6] >= n2 * 4 && runHistory[0] >= n2 ? 1 : 0);
  }
  // Must be called at the end of a line (row or column) of modules. A helper function for getPenaltyScore().
  finderPenaltyTerminateAndCount(currentRunColor, currentRunLength, runHistory) {
    if (currentRunColor) {
      this.finderPenaltyAddHistory(currentRunLength, runHistory);
      currentRunLength = 0;
    }
    currentRunLength += this.size;
    this.finderPenaltyAddHistory(currentRunLength, runHistory);
    return this.finderPenaltyCountPatterns(runHistory);
  }
  // Pushes the given value to the front and drops the last value. A helper function for getPenaltyScore().
  finderPenaltyAddHistory(currentRunLength, runHistory) {
    if (runHistory[0] === 0)
      currentRunLength += this.size;
    runHistory.pop();
    runHistory.unshift(currentRunLength);
  }
};
function appendBits(val, len, bb) {
  if (len < 0 || len > 31 || val >>> len !== 0)
    throw new RangeError("Value out of range");
  for (let i3 = len - 1; i3 >= 0; i3--)
    bb.push(val >>> i3 & 1);
}
function getBit(x4, i3) {
  return (x4 >>> i3 & 1) !== 0;
}
var QrSegment = class {
  // Creates a new QR Code segment with the given attributes and data.
  // The character count (numChars) must agree with the mode and the bit buffer length,
  // but the constraint isn't checked. The given bit buffer is cloned and stored.
  constructor(mode, numChars, bitData) {
    this.mode = mode;
    this.numChars = numChars;
    this.bitData = bitData;
    if (numChars < 0)
      throw new RangeError("Invalid argument");
    this.bitData = bitData.slice();
  }
  /* -- Methods -- */
  // Returns a new copy of the data bits of this segment.
  getData() {
    return this.bitData.slice();
  }
};
var MODE_NUMERIC = [1, 10, 12, 14];
var MODE_ALPHANUMERIC = [2, 9, 11, 13];
var MODE_BYTE = [4, 8, 16, 16];
function numCharCountBits(mode, ver) {
  return mode[Math.floor((ver + 7) / 17) + 1];
}
function makeBytes(data) {
  const bb = [];
  for (const b2 of data)
    appendBits(b2, 8, bb);
  return new QrSegment(MODE_BYTE, data.length, bb);
}
function makeNumeric(digits) {
  if (!isNumeric(digits))
    throw new RangeError("String contains non-numeric characters");
  const bb = [];
  for (let i3 = 0; i3 < digits.length; ) {
    const n2 = Math.min(digits.length - i3, 3);
    appendBits(Number.parseInt(digits.substring(i3, i3 + n2), 10), n2 * 3 + 1, bb);
    i3 += n2;
  }
  return new QrSegment(MODE_NUMERIC, digits.length, bb);
}
function makeAlphanumeric(text) {
  if (!isAlphanumeric(text))
    throw new RangeError("String contains unencodable characters in alphanumeric mode");
  const bb = [];
  let i3;
  for (i3 = 0; i3 + 2 <= text.length; i3 += 2) {
    let temp = ALPHANUMERIC_CHARSET.indexOf(text.charAt(i3)) * 45;
    temp += ALPHANUMERIC_CHARSET.indexOf(text.charAt(i3 + 1));
    appendBits(temp, 11, bb);
  }
  if (i3 < text.length)
    appendBits(ALPHANUMERIC_CHARSET.indexOf(text.charAt(i3)), 6, bb);
  return new QrSegment(MODE_ALPHANUMERIC, text.length, bb);
}
function makeSegments(text) {
  if (text === "")
    return [];
  else if (isNumeric(text))
    return [makeNumeric(text)];
  else if (isAlphanumeric(text))
    return [makeAlphanumeric(text)];
  else
    return [makeBytes(toUtf8ByteArray(text))];
}
function isNumeric(text) {
  return NUMERIC_REGEX.test(text);
}
function isAlphanumeric(text) {
  return ALPHANUMERIC_REGEX.test(text);
}
function getTotalBits(segs, version) {
  let result = 0;
  for (const seg of segs) {
    const ccbits = numCharCountBits(seg.mode, version);
    if (seg.numChars >= 1 << ccbits)
      return Number.POSITIVE_INFINITY;
    result += 4 + ccbits + seg.bitData.length;
  }
  return result;
}
function toUtf8ByteArray(str) {
  str = encodeURI(str);
  const result = [];
  for (let i3 = 0; i3 < str.length; i3++) {
    if (str.charAt(i3) !== "%") {
      result.push(str.charCodeAt(i3));
    } else {
      result.push(Number.parseInt(str.substring(i3 + 1, i3 + 3), 16));
      i3 += 2;
    }
  }
  return result;
}
function getNumRawDataModules(ver) {
  if (ver < MIN_VERSION || ver > MAX_VERSION)
    throw new RangeError("Version number out of range");
  let result = (16 * ver + 128) * ver + 64;
  if (ver >= 2) {
    const numAlign = Math.floor(ver / 7) + 2;
    result -= (25 * numAlign - 10) * numAlign - 55;
    if (ver >= 7)
      result -= 36;
  }
  return result;
}
function getNumDataCodewords(ver, ecl) {
  return Math.floor(getNumRawDataModules(ver) / 8) - ECC_CODEWORDS_PER_BLOCK[ecl[0]][ver] * NUM_ERROR_CORRECTION_BLOCKS[ecl[0]][ver];
}
function reedSolomonComputeDivisor(degree) {
  if (degree < 1 || degree > 255)
    throw new RangeError("Degree out of range");
  const result = [];
  for (let i3 = 0; i3 < degree - 1; i3++)
    result.push(0);
  result.push(1);
  let root = 1;
  for (let i3 = 0; i3 < degree; i3++) {
    for (let j4 = 0; j4 < result.length; j4++) {
      result[j4] = reedSolomonMultiply(result[j4], root);
      if (j4 + 1 < result.length)
        result[j4] ^= result[j4 + 1];
    }
    root = reedSolomonMultiply(root, 2);
  }
  return result;
}
function reedSolomonComputeRemainder(data, divisor) {
  const result = divisor.map((_4) => 0);
  for (const b2 of data) {
    const factor = b2 ^ result.shift();
    result.push(0);
    divisor.forEach((coef, i3) => result[i3] ^= reedSolomonMultiply(coef, factor));
  }
  return result;
}
function reedSolomonMultiply(x4, y3) {
  if (x4 >>> 8 !== 0 || y3 >>> 8 !== 0)
    throw new RangeError("Byte out of range");
  let z4 = 0;
  for (let i3 = 7; i3 >= 0; i3--) {
    z4 = z4 << 1 ^ (z4 >>> 7) * 285;
    z4 ^= (y3 >>> i3 & 1) * x4;
  }
  return z4;
}
function encodeSegments(segs, ecl, minVersion = 1, maxVersion = 40, mask = -1, boostEcl = true) {
  if (!(MIN_VERSION <= minVersion && minVersion <= maxVersion && maxVersion <= MAX_VERSION) || mask < -1 || mask > 7) {
    throw new RangeError("Invalid value");
  }
  let version;
  let dataUsedBits;
  for (version = minVersion; ; version++) {
    const dataCapacityBits2 = getNumDataCodewords(version, ecl) * 8;
    const usedBits = getTotalBits(segs, version);
    if (usedBits <= dataCapacityBits2) {
      dataUsedBits = usedBits;
      break;
    }
    if (version >= maxVersion)
      throw new RangeError("Data too long");
  }
  for (const newEcl of [MEDIUM, QUARTILE, HIGH]) {
    if (boostEcl && dataUsedBits <= getNumDataCodewords(version, newEcl) * 8)
      ecl = newEcl;
  }
  const bb = [];
  for (const seg of segs) {
    appendBits(seg.mode[0], 4, bb);
    appendBits(seg.numChars, numCharCountBits(seg.mode, version), bb);
    for (const b2 of seg.getData())
      bb.push(b2);
  }
  const dataCapacityBits = getNumDataCodewords(version, ecl) * 8;
  appendBits(0, Math.min(4, dataCapacityBits - bb.length), bb);
  appendBits(0, (8 - bb.length % 8) % 8, bb);
  for (let padByte = 236; bb.length < dataCapacityBits; padByte ^= 236 ^ 17)
    appendBits(padByte, 8, bb);
  const dataCodewords = Array.from({ length: Math.ceil(bb.length / 8) }, () => 0);
  bb.forEach((b2, i3) => dataCodewords[i3 >>> 3] |= b2 << 7 - (i3 & 7));
  return new QrCode(version, ecl, dataCodewords, mask);
}
function encode(data, options) {
  const {
    ecc = "L",
    boostEcc = false,
    minVersion = 1,
    maxVersion = 40,
    maskPattern = -1,
    border = 1
  } = options || {};
  const segment = typeof data === "string" ? makeSegments(data) : Array.isArray(data) ? [makeBytes(data)] : void 0;
  if (!segment)
    throw new Error(`uqr only supports encoding string and binary data, but got: ${typeof data}`);
  const qr = encodeSegments(
    segment,
    EccMap[ecc],
    minVersion,
    maxVersion,
    maskPattern,
    boostEcc
  );
  const result = addBorder({
    version: qr.version,
    maskPattern: qr.mask,
    size: qr.size,
    data: qr.modules,
    types: qr.types
  }, border);
  if (options?.invert)
    result.data = result.data.map((row) => row.map((mod) => !mod));
  options?.onEncoded?.(result);
  return result;
}
function addBorder(input, border = 1) {
  if (!border)
    return input;
  const { size } = input;
  const newSize = size + border * 2;
  input.size = newSize;
  input.data.forEach((row) => {
    for (let i3 = 0; i3 < border; i3++) {
      row.unshift(false);
      row.push(false);
    }
  });
  for (let i3 = 0; i3 < border; i3++) {
    input.data.unshift(Array.from({ length: newSize }, (_4) => false));
    input.data.push(Array.from({ length: newSize }, (_4) => false));
  }
  const b2 = QrCodeDataType.Border;
  input.types.forEach((row) => {
    for (let i3 = 0; i3 < border; i3++) {
      row.unshift(b2);
      row.push(b2);
    }
  });
  for (let i3 = 0; i3 < border; i3++) {
    input.types.unshift(Array.from({ length: newSize }, (_4) => b2));
    input.types.push(Array.from({ length: newSize }, (_4) => b2));
  }
  return input;
}

// src/account/security-steps.tsx
var { security } = chat.quorate;
function Step({ actions, title, submitLabel, submit, children }) {
  const form = _2(null);
  d2(() => form.current?.querySelector("input, pre")?.focus(), []);
  const back = () => {
    actions.show();
  };
  return /* @__PURE__ */ a3(
    "form",
    {
      ref: form,
      onSubmit: (event) => {
        event.preventDefault();
        const { currentTarget } = event;
        (submit ?? back)((name) => fieldValue(currentTarget, name));
      },
      children: [
        /* @__PURE__ */ a3("h3", { children: title }),
        children,
        /* @__PURE__ */ a3("div", { class: "qr-choices", children: [
          submit && /* @__PURE__ */ a3("button", { type: "button", onClick: back, children: t3.cancel }),
          /* @__PURE__ */ a3("button", { class: "qr-main", type: "submit", children: submitLabel })
        ] })
      ]
    }
  );
}
function PasswordField({ name, label, isNew = false }) {
  return /* @__PURE__ */ a3("label", { children: [
    label,
    /* @__PURE__ */ a3("input", { name, type: "password", required: true, autocomplete: isNew ? "new-password" : "current-password" })
  ] });
}
function ConfirmStep({ actions, factors, methods, confirm }) {
  const hasPasskey = factors.passkeys.length > 0;
  const hasFactor = factors.totp || hasPasskey;
  const submit = (value) => {
    if (hasFactor) {
      confirm({ code: value("code") }, t3.wrongCode);
    } else {
      confirm({ password: value("password") }, t3.wrongOldPassword);
    }
  };
  return /* @__PURE__ */ a3(Step, { actions, title: t3.confirmTitle, submitLabel: t3.confirm, submit, children: [
    hasFactor ? /* @__PURE__ */ a3(CodeField, { label: t3.code }) : /* @__PURE__ */ a3(PasswordField, { name: "password", label: t3.password }),
    hasPasskey && /* @__PURE__ */ a3(PasskeyAddress, { methods }),
    hasPasskey && canUsePasskeys(methods) && /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          confirm({ passkey: true });
        },
        children: t3.usePasskey
      }
    )
  ] });
}
function PasswordStep({ actions, hasOld }) {
  const submit = (value) => {
    const [old, password] = [value("old"), value("new")];
    const change = async () => {
      const path = { user: chat.me?.user ?? "" };
      await (hasOld ? security.changePassword(old, password) : chat.quorate.patch("/v1/users/{user}", { path, body: { password } }));
      showNotice(t3.passwordChanged);
    };
    actions.run(change, hasOld ? t3.wrongOldPassword : void 0);
  };
  return /* @__PURE__ */ a3(Step, { actions, title: hasOld ? t3.changePassword : t3.setPassword, submitLabel: t3.save, submit, children: [
    hasOld && /* @__PURE__ */ a3(PasswordField, { name: "old", label: t3.oldPassword }),
    /* @__PURE__ */ a3(PasswordField, { name: "new", label: t3.newPassword, isNew: true }),
    /* @__PURE__ */ a3("p", { children: t3.passwordEnds })
  ] });
}
function TotpStep({ actions, setup }) {
  const { data, size } = encode(setup.url, { border: 4 });
  const squares = data.flatMap((row, y3) => row.map((isDark, x4) => isDark ? `M${x4} ${y3}h1v1h-1z` : ""));
  const submit = (value) => {
    const code = value("code");
    actions.run(async () => codesStep(actions, await security.addTotp(setup.secret, code)));
  };
  return /* @__PURE__ */ a3(Step, { actions, title: t3.authenticatorApp, submitLabel: t3.save, submit, children: [
    /* @__PURE__ */ a3("p", { children: t3.scan }),
    /* @__PURE__ */ a3("svg", { class: "qr-code", viewBox: `0 0 ${size} ${size}`, "aria-hidden": "true", children: /* @__PURE__ */ a3("path", { d: squares.join("") }) }),
    /* @__PURE__ */ a3("a", { class: "secret", href: setup.url, children: setup.secret.replaceAll(/.{4}(?=.)/g, "$& ") }),
    /* @__PURE__ */ a3(CodeField, { label: t3.appCode })
  ] });
}
function codesStep(actions, codes) {
  return codes.length > 0 ? secretStep(actions, t3.recoveryCodes, t3.keepCodes, codes.join("\n")) : void 0;
}
function secretStep(actions, title, advice, secret) {
  return /* @__PURE__ */ a3(Step, { actions, title, submitLabel: t3.done, children: [
    /* @__PURE__ */ a3("p", { children: advice }),
    /* @__PURE__ */ a3("pre", { class: "secret", tabIndex: -1, children: secret })
  ] }, secret);
}

// src/account/security-overview.tsx
var { quorate } = chat;
async function loadSettings(user) {
  const [factors, { sessions }, { keys: keys2 }] = await Promise.all([
    quorate.get("/v1/users/{user}/factors", { path: { user } }),
    quorate.get("/v1/sessions"),
    quorate.get("/v1/users/{user}/keys", { path: { user } })
  ]);
  return { user, factors, sessions, keys: keys2 };
}
function Overview2({ actions, settings, methods }) {
  const { user, factors, sessions, keys: keys2 } = settings;
  const { run, show } = actions;
  const row = (name, detail, label, work) => /* @__PURE__ */ a3("div", { class: "entry", children: [
    /* @__PURE__ */ a3("p", { children: [
      name,
      /* @__PURE__ */ a3("small", { children: detail })
    ] }),
    work && /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        "aria-label": `${label ?? ""}: ${name}`,
        onClick: () => {
          run(work);
        },
        children: label
      }
    )
  ] });
  const nameForm = (label, submitLabel, work) => /* @__PURE__ */ a3(
    "form",
    {
      class: "beside",
      onSubmit: (event) => {
        event.preventDefault();
        const name = fieldValue(event.currentTarget, "name").trim();
        event.currentTarget.reset();
        run(() => work(name));
      },
      children: [
        /* @__PURE__ */ a3("label", { children: [
          label,
          /* @__PURE__ */ a3("input", { name: "name", required: true, maxLength: 40, autocomplete: "off" })
        ] }),
        /* @__PURE__ */ a3("button", { type: "submit", children: submitLabel })
      ]
    }
  );
  const used = (at2) => at2 === void 0 ? t3.neverUsed : t3.lastUsed(fullTimeOf(at2));
  return /* @__PURE__ */ a3($, { children: [
    factors.required && chat.me?.role !== "admin" && /* @__PURE__ */ a3("p", { children: t3.secondFactorRequired }),
    factors.may_add ? /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          show(/* @__PURE__ */ a3(PasswordStep, { actions, hasOld: factors.password }));
        },
        children: factors.password ? t3.changePassword : t3.setPassword
      }
    ) : /* @__PURE__ */ a3("p", { children: t3.onlyThroughIssuer }),
    factors.totp ? row(t3.authenticatorApp, t3.isOn, t3.removeIt, () => quorate.delete("/v1/me/totp")) : factors.may_add && row(t3.authenticatorApp, "", t3.setUp, async () => /* @__PURE__ */ a3(TotpStep, { actions, setup: await quorate.security.beginTotp() })),
    (factors.totp || factors.passkeys.length > 0) && row(
      t3.recoveryCodes,
      t3.codesLeft(factors.recovery_codes),
      t3.newCodes,
      async () => codesStep(actions, (await quorate.post("/v1/me/recovery-codes")).recovery_codes)
    ),
    (factors.passkeys.length > 0 || factors.may_add && methods?.passkey_domain !== void 0) && /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h3", { children: t3.passkeys }),
      factors.passkeys.map(
        ({ id, name, used_at }) => row(name, used(used_at), t3.removeIt, () => quorate.delete("/v1/me/passkeys/{id}", { path: { id } }))
      ),
      /* @__PURE__ */ a3(PasskeyAddress, { methods }),
      factors.may_add && canUsePasskeys(methods) && nameForm(
        t3.passkeyName,
        t3.addPasskey,
        async (name) => codesStep(actions, await quorate.security.addPasskey(name))
      )
    ] }),
    /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h3", { children: t3.sessions }),
      sessions.map(
        ({ session, device: device2, created_at, current }) => current ? row(t3.thisSession, t3.since(fullTimeOf(created_at))) : row(
          device2 ?? t3.unnamedSession,
          t3.since(fullTimeOf(created_at)),
          t3.endSession,
          () => quorate.delete("/v1/sessions/{session}", { path: { session } })
        )
      )
    ] }),
    (keys2.length > 0 || factors.may_add) && /* @__PURE__ */ a3("section", { children: [
      /* @__PURE__ */ a3("h3", { children: t3.programKeys }),
      keys2.map(
        ({ key, name, used_at }) => row(
          name,
          used(used_at),
          t3.revoke,
          () => quorate.delete("/v1/users/{user}/keys/{key}", { path: { user, key } })
        )
      ),
      factors.may_add && nameForm(t3.keyName, t3.addKey, async (name) => {
        const { token } = await quorate.post("/v1/users/{user}/keys", { path: { user }, body: { name } });
        return secretStep(actions, name, t3.keepKey, token);
      })
    ] })
  ] });
}

// src/account/security.tsx
function Security2() {
  const methods = useMethods();
  const [settings, setSettings] = s2();
  const [step, setStep] = s2();
  const [pending, setPending] = s2();
  const [problem, setProblem] = s2("");
  const isBusy = _2(false);
  const reload = () => loadSettings(chat.me?.user ?? "").then(setSettings, (error) => {
    setProblem(failureText(error));
  });
  y2(() => void reload(), []);
  const runAlone = (task, wrong) => {
    if (isBusy.current) {
      return;
    }
    isBusy.current = true;
    setProblem("");
    void task().catch((error) => {
      setProblem(failureText(error, wrong));
    }).finally(() => {
      isBusy.current = false;
      void reload();
    });
  };
  const perform = async (work, wrong) => {
    try {
      setStep(await work() ?? void 0);
    } catch (error) {
      if (error instanceof QuorateError && error.cause === "confirmation") {
        await reload();
        setPending({ work, wrong });
      } else {
        setProblem(failureText(error, wrong));
      }
    }
  };
  const actions = {
    show(next) {
      setProblem("");
      setPending(void 0);
      setStep(next);
    },
    run(work, wrong) {
      runAlone(() => perform(work, wrong), wrong);
    }
  };
  const confirm = (evidence, wrong) => {
    runAlone(async () => {
      await chat.quorate.security.confirm(evidence);
      if (pending) {
        await perform(pending.work, pending.wrong);
      }
      setPending(void 0);
    }, wrong);
  };
  return /* @__PURE__ */ a3(Dialog, { title: t3.security, children: [
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem }),
    /* @__PURE__ */ a3("div", { class: "security", children: pending && settings ? /* @__PURE__ */ a3(ConfirmStep, { actions, factors: settings.factors, methods, confirm }) : step ?? (settings && /* @__PURE__ */ a3(Overview2, { actions, settings, methods })) })
  ] });
}

// src/account/settings.tsx
function LanguagePicker() {
  return /* @__PURE__ */ a3("label", { class: "language", children: [
    t3.languageLabel,
    /* @__PURE__ */ a3(
      "select",
      {
        value: language.value,
        onChange: ({ currentTarget }) => {
          setLanguage(currentTarget.value);
        },
        children: Object.entries(languages).map(([code, texts]) => /* @__PURE__ */ a3("option", { value: code, lang: code, children: texts.language }, code))
      }
    )
  ] });
}
function signOut() {
  close();
  tabStore?.clear();
  navigate({ page: "home" });
  void runAction(() => chat.signOut());
}
function Settings() {
  const { me: me2 } = chat;
  const user = me2?.user ?? "";
  const save = async (event) => {
    event.preventDefault();
    const display_name = fieldValue(event.currentTarget, "name").trim();
    if (await runAction(() => chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { display_name } }))) {
      close();
    }
  };
  return /* @__PURE__ */ a3(Dialog, { title: t3.settings, children: [
    !me2?.guest && /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3(AvatarPicker, {}),
      /* @__PURE__ */ a3("form", { class: "beside", onSubmit: (event) => void save(event), children: [
        /* @__PURE__ */ a3("label", { children: [
          t3.displayName,
          /* @__PURE__ */ a3("input", { name: "name", defaultValue: nameOf(me2?.id, user), maxLength: 60, required: true, autocomplete: "nickname" })
        ] }),
        /* @__PURE__ */ a3("button", { type: "submit", children: t3.save })
      ] })
    ] }),
    /* @__PURE__ */ a3(LanguagePicker, {}),
    /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          open(/* @__PURE__ */ a3(NotificationSettings, {}));
        },
        children: t3.notifications
      }
    ),
    /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          open(/* @__PURE__ */ a3(Security2, {}));
        },
        children: t3.security
      }
    ),
    /* @__PURE__ */ a3(ExportButton, { user }),
    /* @__PURE__ */ a3("div", { class: "qr-choices", children: /* @__PURE__ */ a3("button", { type: "button", onClick: signOut, children: t3.signOut }) })
  ] });
}
function Help() {
  return /* @__PURE__ */ a3(Dialog, { title: t3.help, children: /* @__PURE__ */ a3("dl", { class: "shortcuts", children: t3.shortcuts.map(([keys2, action]) => /* @__PURE__ */ a3("div", { children: [
    /* @__PURE__ */ a3("dt", { children: /* @__PURE__ */ a3("kbd", { children: keys2 }) }),
    /* @__PURE__ */ a3("dd", { children: action })
  ] }, keys2)) }) });
}

// src/rooms/sidebar.tsx
var openSettings = () => {
  open(/* @__PURE__ */ a3(Settings, {}));
};
var openNewRoom = () => {
  open(/* @__PURE__ */ a3(NewRoom, {}));
};
var openHelp = () => {
  open(/* @__PURE__ */ a3(Help, {}));
};
function Sidebar({ route }) {
  useStore(chat);
  const [isFinding, setIsFinding] = s2(false);
  const { me: me2 } = chat;
  const name = nameOf(me2?.id, me2?.user ?? "");
  const open2 = route.page === "room" ? route.room : void 0;
  return /* @__PURE__ */ a3("nav", { class: "sidebar", "aria-label": t3.rooms, children: [
    /* @__PURE__ */ a3("header", { class: "qr-header", children: [
      /* @__PURE__ */ a3("button", { class: "qr-plain me", type: "button", title: t3.settings, onClick: openSettings, children: [
        /* @__PURE__ */ a3(UserAvatar, { user: me2?.id, fallback: me2?.user ?? "" }),
        /* @__PURE__ */ a3("span", { class: "qr-visually-hidden", children: [
          t3.settings,
          ": "
        ] }),
        /* @__PURE__ */ a3("span", { class: "qr-name", children: name })
      ] }),
      /* @__PURE__ */ a3("a", { class: "qr-plain", href: hrefOf({ page: "search" }), "aria-label": t3.search, title: t3.search, children: /* @__PURE__ */ a3(Icon, { name: "find" }) }),
      me2?.role === "admin" && /* @__PURE__ */ a3("a", { class: "qr-plain", href: hrefOf({ page: "cluster" }), "aria-label": t3.cluster, title: t3.cluster, children: /* @__PURE__ */ a3(Icon, { name: "cluster" }) }),
      /* @__PURE__ */ a3("button", { class: "qr-plain", type: "button", "aria-label": t3.help, title: t3.help, onClick: openHelp, children: /* @__PURE__ */ a3(Icon, { name: "help" }) }),
      !me2?.guest && /* @__PURE__ */ a3("button", { class: "qr-plain", type: "button", "aria-label": t3.newRoom, title: t3.newRoom, onClick: openNewRoom, children: /* @__PURE__ */ a3(Icon, { name: "plus" }) })
    ] }),
    /* @__PURE__ */ a3(Find, { isOpen: isFinding, setIsOpen: setIsFinding }),
    !isFinding && /* @__PURE__ */ a3("div", { class: "qr-scroll-area", children: [
      /* @__PURE__ */ a3(Invitations, {}),
      chat.rooms.length > 0 ? /* @__PURE__ */ a3(Rooms2, { open: open2 }) : /* @__PURE__ */ a3("p", { class: "qr-hint", children: me2?.guest ? t3.noRooms : t3.findOrCreateRoom })
    ] })
  ] });
}

// src/account/sign-in.tsx
function signUpReason(error) {
  switch (error instanceof QuorateError ? error.code : void 0) {
    case "unauthenticated":
    case "forbidden":
      return t3.signUpClosed;
    case "bad_request":
      return t3.badName;
    case "already_exists":
      return t3.nameTaken;
    default:
      return errorText2(error);
  }
}
function SignIn({ notice }) {
  const methods = useMethods();
  const [isNew, setIsNew] = s2(false);
  const [isBusy, setIsBusy] = s2(false);
  const [problem, setProblem] = s2(notice);
  const [typed, setTyped] = s2();
  const attempt = (work, reason = failureText) => {
    setIsBusy(true);
    setProblem("");
    work().catch((error) => {
      setProblem(reason(error));
    }).finally(() => {
      setIsBusy(false);
    });
  };
  const withPassword = async (given) => {
    try {
      await chat.signIn({ ...given, device });
    } catch (error) {
      if (!(error instanceof QuorateError && error.cause === "second_factor")) {
        throw error;
      }
      setTyped(given);
    }
  };
  const submit = (event) => {
    event.preventDefault();
    const value = (name) => fieldValue(event.currentTarget, name);
    const given = { user: value("user"), password: value("password") };
    if (typed) {
      attempt(
        () => chat.signIn({ ...typed, code: value("code"), device }),
        (error) => failureText(error, t3.wrongCode)
      );
    } else if (isNew) {
      attempt(() => chat.signUp(given), signUpReason);
    } else {
      attempt(
        () => withPassword(given),
        (error) => failureText(error, t3.wrongPassword)
      );
    }
  };
  const isFirstStep = !isNew && !typed;
  return /* @__PURE__ */ a3("main", { class: "sign-in", children: /* @__PURE__ */ a3("form", { onSubmit: submit, children: [
    /* @__PURE__ */ a3("img", { src: "page/icon.svg", alt: "", width: "56", height: "56" }),
    /* @__PURE__ */ a3("h1", { children: "Quorate" }),
    /* @__PURE__ */ a3("p", { children: typed ? t3.secondFactorNeeded : t3.welcome }),
    isFirstStep && methods?.issuers.map((issuer) => /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        onClick: () => {
          attempt(() => leaveForIssuer(issuer));
        },
        children: t3.signInWith(issuer.label)
      },
      issuer.name
    )),
    typed ? /* @__PURE__ */ a3(CodeField, { label: t3.code }) : /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("label", { children: [
        t3.userName,
        /* @__PURE__ */ a3("input", { name: "user", required: true, autoFocus: true, autocomplete: "username", autocapitalize: "none", spellcheck: false })
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        t3.password,
        /* @__PURE__ */ a3(
          "input",
          {
            name: "password",
            type: "password",
            required: true,
            autocomplete: isNew ? "new-password" : "current-password"
          }
        )
      ] })
    ] }),
    /* @__PURE__ */ a3("p", { class: "qr-problem", role: "alert", children: problem }),
    /* @__PURE__ */ a3("button", { class: "qr-main", type: "submit", disabled: isBusy, children: isBusy ? t3.connecting : isNew ? t3.signUp : t3.signIn }),
    !isNew && canUsePasskeys(methods) && /* @__PURE__ */ a3(
      "button",
      {
        type: "button",
        disabled: isBusy,
        onClick: () => {
          attempt(() => chat.signIn({ ...typed, passkey: true, device }));
        },
        children: typed ? t3.usePasskey : t3.signInWithPasskey
      }
    ),
    typed && /* @__PURE__ */ a3(PasskeyAddress, { methods }),
    (!isFirstStep || methods?.sign_up !== false) && /* @__PURE__ */ a3("p", { children: [
      !typed && `${isNew ? t3.hasAccount : t3.noAccount} `,
      /* @__PURE__ */ a3(
        "button",
        {
          class: "qr-link",
          type: "button",
          onClick: () => {
            setIsNew(isFirstStep);
            setTyped(void 0);
            setProblem("");
          },
          children: typed ? t3.back : isNew ? t3.signIn : t3.signUp
        }
      )
    ] }),
    /* @__PURE__ */ a3(LanguagePicker, {})
  ] }, typed ? "code" : "password") });
}

// src/account/suspended.tsx
function Suspended({ error, retry }) {
  return /* @__PURE__ */ a3("main", { class: "sign-in", children: /* @__PURE__ */ a3("form", { children: [
    /* @__PURE__ */ a3("h1", { children: "Quorate" }),
    /* @__PURE__ */ a3("p", { role: "alert", children: errorText2(error) }),
    /* @__PURE__ */ a3("button", { class: "qr-main", type: "button", onClick: retry, children: t3.retry }),
    /* @__PURE__ */ a3("button", { type: "button", onClick: signOut, children: t3.signOut })
  ] }) });
}

// src/app.tsx
function App() {
  useStore(chat);
  useStore(language);
  const [isResuming, setIsResuming] = s2(true);
  const [problem, setProblem] = s2("");
  const isSignedIn = chat.me !== void 0;
  const resume = () => {
    setIsResuming(true);
    signInOrResume().catch((error) => {
      setProblem(chat.suspension ? t3.signedOut : failureText(error));
    }).finally(() => {
      setIsResuming(false);
    });
  };
  y2(resume, []);
  y2(() => {
    if (isSignedIn) {
      setProblem(t3.signedOut);
    }
  }, [isSignedIn]);
  return (
    // The key makes everything render again when the language changes.
    /* @__PURE__ */ a3("div", { class: "page", children: [
      isSignedIn ? /* @__PURE__ */ a3(Main, {}) : isResuming ? /* @__PURE__ */ a3("p", { class: "qr-hint", children: t3.connecting }) : chat.suspension ? /* @__PURE__ */ a3(Suspended, { error: chat.suspension, retry: resume }) : /* @__PURE__ */ a3(SignIn, { notice: problem }),
      /* @__PURE__ */ a3(Overlays, {})
    ] }, language.value)
  );
}
function Main() {
  const route = useRoute();
  const room = route.page === "room" ? chat.room(route.room) : void 0;
  const { unread, mentions } = chat.unread;
  const count = Math.max(unread + chat.threadUnread, mentions, chat.threadMentions);
  const name = room ? `${titleOf(room)} · Quorate` : "Quorate";
  y2(() => {
    document.title = count > 0 ? `(${count}) ${name}` : name;
    return () => {
      document.title = "Quorate";
    };
  }, [count, name]);
  y2(() => {
    const handleKeyDown = (event) => {
      shortcut(event, route);
    };
    addEventListener("keydown", handleKeyDown);
    return () => {
      removeEventListener("keydown", handleKeyDown);
    };
  });
  const view = route.page === "room" && route.side !== void 0 ? "side" : route.page;
  return /* @__PURE__ */ a3("div", { class: `app shows-${view}`, children: [
    /* @__PURE__ */ a3(Sidebar, { route }),
    route.page === "room" && /* @__PURE__ */ a3(RoomView, { name: route.room, side: route.side, at: route.at }),
    route.page === "search" && /* @__PURE__ */ a3(SearchView, { query: route.query ?? {} }),
    route.page === "cluster" && /* @__PURE__ */ a3(ClusterView, {}),
    route.page === "home" && /* @__PURE__ */ a3("main", { class: "empty", children: [
      /* @__PURE__ */ a3("h1", { children: "Quorate" }),
      /* @__PURE__ */ a3("p", { children: t3.chooseRoom })
    ] }),
    /* @__PURE__ */ a3(Announcer, { open: room?.name, withMentions: true })
  ] });
}
function shortcut(event, route) {
  const { key, altKey, ctrlKey, metaKey, target } = event;
  if (event.defaultPrevented || isComposing(event) || document.querySelector("dialog[open]")) {
    return;
  }
  const isTyping = target instanceof HTMLElement && target.matches("input, textarea, select");
  if ((ctrlKey || metaKey) && key.toLowerCase() === "k") {
    event.preventDefault();
    document.getElementById("find")?.focus();
  } else if ((ctrlKey || metaKey) && event.shiftKey && key.toLowerCase() === "f") {
    event.preventDefault();
    if (route.page === "search") {
      document.getElementById("search")?.focus();
    } else {
      navigate({ page: "search" });
    }
  } else if (key === "?" && !isTyping) {
    event.preventDefault();
    openHelp();
  } else if (key === "Escape" && route.page === "room" && route.side !== void 0) {
    navigate({ page: "room", room: route.room });
  } else if (altKey && (key === "ArrowUp" || key === "ArrowDown")) {
    event.preventDefault();
    const names = chat.rooms.map(({ name }) => name);
    const index = route.page === "room" ? names.indexOf(route.room) : -1;
    const next = names[Math.max(index + (key === "ArrowDown" ? 1 : -1), 0)];
    if (next !== void 0) {
      navigate({ page: "room", room: next });
    }
  }
}

// src/main.tsx
addEventListener("dragover", (event) => {
  if (event.dataTransfer && hasFiles(event) && !event.defaultPrevented) {
    event.preventDefault();
    event.dataTransfer.dropEffect = "none";
  }
});
var navigation = { hrefOf: (to) => hrefOf({ page: "room", ...to }) };
J(
  /* @__PURE__ */ a3(UiContext.Provider, { value: ui, children: /* @__PURE__ */ a3(NavigationContext.Provider, { value: navigation, children: /* @__PURE__ */ a3(App, {}) }) }),
  document.body
);
