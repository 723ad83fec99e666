// Prints the public types of packages as JSON, for cluster-scripts/checks/released-types. The compiler resolves them, so
// the result does not depend on files, aliases or base classes. checks/parts/released-types/compare.py explains the format.
//
//   node scripts/describe.js PACKAGE=ENTRY_FILE…

import { resolve } from "node:path";
import ts from "typescript";

const { ModifierFlags, SignatureKind, SymbolFlags, SyntaxKind, TypeFlags } = ts;

const entries = process.argv.slice(2).map((argument) => argument.split(/=(.*)/s));
const options = {
  target: ts.ScriptTarget.ES2022,
  lib: ["lib.es2023.d.ts", "lib.dom.d.ts", "lib.dom.iterable.d.ts", "lib.dom.asynciterable.d.ts"],
  module: ts.ModuleKind.Preserve,
  jsx: ts.JsxEmit.ReactJSX,
  paths: Object.fromEntries(entries.map(([name, file]) => [name, [resolve(file)]])),
  types: [],
  strict: true,
  noUncheckedIndexedAccess: true,
};
const host = ts.createCompilerHost(options);
host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
host.readFile = (file) => (/(?<!\.d)\.tsx?$/.test(file) ? withInstances(file) : ts.sys.readFile(file));
const program = ts.createProgram({ rootNames: entries.map(([, file]) => resolve(file)), options, host });
const checker = program.getTypeChecker();
const defaults = findDefaults();

/** The description of each named type, and the name of each such type of the compiler. */
const types = new Map();
const names = new Map();
/** The types that are being described. One that contains itself needs a name. */
const open = new Set();

const packages = Object.fromEntries(entries.map(([name, file]) => [name, describePackage(resolve(file))]));
console.log(JSON.stringify({ packages, types: Object.fromEntries(types) }));

function describePackage(file) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  const values = checker.getTypeOfSymbol(module).getProperties();
  const declared = checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    return symbol.flags & SymbolFlags.Type ? [[exported.name, describe(checker.getDeclaredTypeOfSymbol(symbol))]] : [];
  });
  return {
    values: Object.fromEntries(values.map((value) => [value.name, describe(checker.getTypeOfSymbol(value))])),
    types: Object.fromEntries(declared),
  };
}

function describe(type) {
  if (type.intrinsicName === "error") {
    throw new Error("a public type does not compile, or a package is not installed");
  }
  if (type.isStringLiteral()) {
    return `'${type.value}'`;
  }
  if (type.isTypeParameter()) {
    const [declaration] = type.symbol.declarations;
    const number = (declaration.parent.typeParameters?.indexOf(declaration) ?? -1) + 1;
    return `$${number}${declaration.constraint ? ` extends ${checker.typeToString(type.getConstraint())}` : ""}`;
  }
  if (!(type.flags & TypeFlags.StructuredType) || type.flags & TypeFlags.Boolean) {
    return checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation);
  }
  if (!names.has(type)) {
    const name = nameOf(type) ?? (open.has(type) ? "recursive" : undefined);
    if (name === undefined) {
      open.add(type);
      const description = describeStructure(type);
      open.delete(type);
      return description;
    }
    const unique = types.has(name) ? `${name}~${types.size}` : name;
    names.set(type, unique);
    types.set(unique, null);
    types.set(unique, describeStructure(type));
  }
  return `#${names.get(type)}`;
}

/** Returns the name under which a reader finds the type in the source, if it has one. */
function nameOf(type) {
  const declaration = type.symbol?.declarations?.[0];
  const holder = declaration?.parent?.parent?.parent;
  if (holder && ts.isPropertySignature(holder) && holder.name.text === "schemas") {
    return `schemas.${declaration.parent.name.text}`;
  }
  if (type.aliasSymbol && !type.aliasTypeArguments) {
    return type.aliasSymbol.name;
  }
  return type.isClassOrInterface() && isOwn(declaration) ? type.symbol.name : undefined;
}

function describeStructure(type) {
  if (type.isUnion()) {
    return union(type.types);
  }
  if (checker.isTupleType(type)) {
    return { generic: "tuple", of: checker.getTypeArguments(type).map(describe) };
  }
  const [calls, constructors] = [SignatureKind.Call, SignatureKind.Construct].map((kind) =>
    checker.getSignaturesOfType(type, kind).filter(({ declaration }) => !declaration || isPublic(declaration)),
  );
  const isCallable = calls.length + constructors.length > 0;
  const isNamed = type.symbol?.flags & (SymbolFlags.Class | SymbolFlags.Interface);
  const isForeign = isNamed && !type.symbol.declarations.some(isOwn);
  if (isForeign && !isCallable) {
    const of = type.target ? checker.getTypeArguments(type).slice(0, type.target.typeParameters?.length ?? 0) : [];
    return of.length > 0 ? { generic: type.symbol.name, of: of.map(describe) } : type.symbol.name;
  }
  const instances = calls.length === 1 ? instancesOf(calls[0].declaration) : undefined;
  if (instances) {
    return describeInstances(instances, calls[0].declaration.typeParameters.length);
  }
  const members = isForeign ? [] : type.getProperties().filter(isMember);
  const bases = type.isClassOrInterface() && !isForeign ? checker.getBaseTypes(type) : [];
  const foreignBases = bases.filter((base) => base.isClassOrInterface() && !base.symbol.declarations.some(isOwn));
  const index = type.getStringIndexType();
  return withoutEmpty({
    class: isNamed & SymbolFlags.Class ? true : undefined,
    bases: foreignBases.map((base) => base.symbol.name),
    fields: Object.fromEntries(members.map(describeMember)),
    readonly: members.filter(isReadonly).map(memberName),
    defaults: Object.fromEntries(
      members.flatMap((member) => {
        const values = defaults.get(member.declarations?.[0]);
        return values ? [[member.name, [...values].sort()]] : [];
      }),
    ),
    index: index && describe(index),
    calls: calls.map(describeSignature),
    new: constructors.map(describeSignature),
  });
}

function union(members) {
  const choices = members.map(describe);
  const isBoolean = choices.includes("true") && choices.includes("false");
  const merged = isBoolean ? ["boolean", ...choices.filter((one) => one !== "true" && one !== "false")] : choices;
  return merged.length === 1 ? merged[0] : merged;
}

/** Describes an optional field or parameter. It leaves out `undefined`, which each of them accepts. */
function describeOptional(type) {
  const hasUndefined = type.isUnion() && type.types.some(({ flags }) => flags & TypeFlags.Undefined);
  return hasUndefined ? union(type.types.filter(({ flags }) => !(flags & TypeFlags.Undefined))) : describe(type);
}

function describeMember(member) {
  const type = checker.getTypeOfSymbol(member);
  const name = memberName(member);
  return member.flags & SymbolFlags.Optional ? [`${name}?`, describeOptional(type)] : [name, describe(type)];
}

/** The compiler's name of a member such as `[Symbol.iterator]` has an id, which changes from run to run. */
function memberName(member) {
  return member.name.replace(/^__@(.*)@\d+$/, "[$1]");
}

function describeSignature(signature) {
  const parameters = signature.parameters.flatMap((parameter) => {
    const [type, declaration] = [checker.getTypeOfSymbol(parameter), parameter.valueDeclaration];
    if (!declaration?.dotDotDotToken) {
      const value = declaration?.initializer && constantOf(declaration.initializer);
      return { ...describeParameter(type, declaration && checker.isOptionalParameter(declaration)), default: value };
    }
    if (!checker.isTupleType(type)) {
      return { type: describe(type.getNumberIndexType() ?? type), optional: true, rest: true };
    }
    const isOptional = (index) => type.target.elementFlags[index] & ts.ElementFlags.Optional;
    return checker.getTypeArguments(type).map((element, index) => describeParameter(element, isOptional(index)));
  });
  return { parameters, returns: describe(signature.getReturnType()) };
}

function describeParameter(type, isOptional) {
  return isOptional ? { type: describeOptional(type), optional: true } : { type: describe(type) };
}

/**
 * Returns a file with one more type for each generic function and method. It maps the values of the type parameters to
 * signatures. That makes the compiler resolve `get<P>` for each route, and `on<Name>` for each event.
 */
function withInstances(file) {
  const text = ts.sys.readFile(file);
  if (!/<\s*\w+ extends /.test(text)) {
    return text;
  }
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  const generics = source.statements.flatMap((node) => {
    const members = ts.isClassDeclaration(node) ? node.members.map((member) => [member, node.name.text]) : [[node]];
    return members.filter(([one]) => ts.isFunctionLike(one) && one.typeParameters?.every((type) => type.constraint));
  });
  const additions = generics.map(([{ name, pos, typeParameters }, owner]) => {
    const self = owner ? `declare const self${pos}: ${owner};` : "";
    const parameters = typeParameters.map((parameter) => parameter.name.text);
    const mapped = typeParameters.reduceRight(
      (inner, parameter) => `{ [${parameter.name.text} in ${parameter.constraint.getText(source)}]: ${inner} }`,
      `typeof ${owner ? `self${pos}.` : ""}${name.text}<${parameters.join()}>`,
    );
    return `${self} type Instances${pos} = ${mapped};`;
  });
  return [text, ...additions].join("\n");
}

/** Returns the type that `withInstances` has added for a function, if its type parameter is one of several strings. */
function instancesOf(declaration) {
  const constraint = declaration?.typeParameters?.[0].constraint;
  const values = constraint && checker.getTypeFromTypeNode(constraint);
  if (!values || !(values.isUnion() ? values.types : [values]).every((value) => value.isStringLiteral())) {
    return undefined;
  }
  const added = declaration.getSourceFile().statements.find(({ name }) => name?.text === `Instances${declaration.pos}`);
  return added && checker.getTypeFromTypeNode(added.type);
}

function describeInstances(type, depth) {
  if (depth === 0) {
    return { calls: type.getCallSignatures().map(describeSignature) };
  }
  const describeOne = (value) => [`<${value.name}>`, describeInstances(checker.getTypeOfSymbol(value), depth - 1)];
  return { fields: Object.fromEntries(type.getProperties().map(describeOne)) };
}

/** Maps the declaration of an option or property to the constants in `{ option = 1 }` and `options.option ?? 1`. */
function findDefaults() {
  const found = new Map();
  const add = (value, findSymbol) => {
    const constant = constantOf(value);
    const declaration = constant && findSymbol()?.declarations?.[0];
    const holder = declaration?.parent;
    if (holder && (/(Options|Props)$/.test(holder.name?.text) || ts.findAncestor(holder, ts.isParameter))) {
      found.set(declaration, (found.get(declaration) ?? new Set()).add(constant));
    }
  };
  const visit = (node) => {
    if (ts.isBindingElement(node) && node.initializer && ts.isObjectBindingPattern(node.parent)) {
      const { text } = node.propertyName ?? node.name;
      add(node.initializer, () => checker.getTypeAtLocation(node.parent).getProperty(text));
    } else if (node.operatorToken?.kind === SyntaxKind.QuestionQuestionToken) {
      add(node.right, () => checker.getSymbolAtLocation(node.left.name ?? node.left));
    }
    ts.forEachChild(node, visit);
  };
  program.getSourceFiles().filter(isOwn).forEach(visit);
  return found;
}

/** Returns the value of a literal, of a constant, or of a product of those, as text. */
function constantOf(node) {
  if (ts.isLiteralExpression(node)) {
    return node.text;
  }
  if (node.kind === SyntaxKind.TrueKeyword || node.kind === SyntaxKind.FalseKeyword) {
    return node.getText();
  }
  if (node.operatorToken?.kind === SyntaxKind.AsteriskToken) {
    const product = constantOf(node.left) * constantOf(node.right);
    return Number.isNaN(product) ? undefined : String(product);
  }
  const symbol = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
  const declaration = (symbol?.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration;
  const isConstant = declaration?.initializer && ts.getCombinedNodeFlags(declaration) & ts.NodeFlags.Const;
  return isConstant && ts.isVariableDeclaration(declaration) ? constantOf(declaration.initializer) : undefined;
}

/** Leaves out hidden members, those of foreign classes such as `Error`, and the `put?: never` of generated routes. */
function isMember(member) {
  const declaration = member.declarations?.[0];
  if (!declaration) {
    return member.name !== "prototype";
  }
  const isAbsent = declaration.questionToken && declaration.type?.kind === SyntaxKind.NeverKeyword;
  return isOwn(declaration) && isPublic(declaration) && !isAbsent;
}

function isPublic(declaration) {
  const comments = declaration.getSourceFile().text.slice(declaration.pos, declaration.getStart());
  const isPrivate = ts.getCombinedModifierFlags(declaration) & ModifierFlags.Private;
  return !isPrivate && !(declaration.name && ts.isPrivateIdentifier(declaration.name)) && !/@internal/.test(comments);
}

function isReadonly(member) {
  const isGetter = (member.flags & SymbolFlags.Accessor) === SymbolFlags.GetAccessor;
  const declaration = member.valueDeclaration;
  const hasModifier = declaration && ts.getCombinedModifierFlags(declaration) & ModifierFlags.Readonly;
  return isGetter || hasModifier || ts.getCheckFlags(member) & ts.CheckFlags.Readonly;
}

function isOwn(node) {
  return !node.getSourceFile().isDeclarationFile;
}

function withoutEmpty(object) {
  const isEmpty = (value) => value === undefined || (typeof value === "object" && Object.keys(value).length === 0);
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)));
}
